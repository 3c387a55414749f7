package vaultjobs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/vault/backend"
)

// harmlessEntries may be in the directory of a new vault. An interrupted creation leaves all but the first.
var harmlessEntries = []string{"lost+found", "data", "index", "keys", "locks", "snapshots"}

// checkNewLocation fails if a new vault would be no copy at a location, or would mix with other files.
func (svc *Service) checkNewLocation(at vaultpool.Location) error {
	if !at.IsDirectory() {
		return nil
	}
	dir := string(at)
	if _, err := os.Stat(filepath.Dir(dir)); err != nil {
		return errNotMounted(dir, "the directory "+filepath.Dir(dir)+" does not exist")
	}
	if _, err := svc.admit(dir); err != nil {
		return err
	}
	if err := svc.checkNotOnSource(at); err != nil {
		return err
	}
	for _, other := range svc.Vaults.All() {
		if outer := other.State().Location; outer != at && nesting.Contains(string(outer), dir) {
			return problem.Errorf(problem.CodeBadDestination, "%s is inside vault %s. Choose a directory beside it.", dir, other.Name())
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return problem.Errorf(problem.CodeBadDestination, "%v.", err)
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !isHarmless(dir, e) }) {
		return problem.Errorf(problem.CodeBadDestination, "%s is not empty, and holds no vault. Choose a new or empty directory.", dir)
	}
	return nil
}

// admit applies the rules for the directory of any vault, a guest's included. It returns the path without symbolic links.
func (svc *Service) admit(dir string) (string, error) {
	existing := existingAncestor(dir)
	resolved, err := filepath.EvalSymlinks(existing)
	if err != nil {
		return "", problem.Errorf(problem.CodeBadDestination, "%v.", err)
	}
	resolved = filepath.Join(resolved, strings.TrimPrefix(dir, existing))
	if err := svc.checkMounted(resolved); err != nil {
		return "", err
	}
	if backend.IsInMemory(existing) {
		return "", problem.Errorf(problem.CodeBadDestination, "%s is in memory, so a restart would erase a vault there.", dir).
			Fact("mount a disk, and name a directory on it")
	}
	if _, isOnPool := svc.poolUnder(vaultpool.Location(resolved)); isOnPool && slices.Contains(strings.Split(resolved, "/"), btrfs.DirName) {
		return "", problem.Errorf(problem.CodeBadDestination, "%s is reserved for snapshots and replicas. Choose another directory.", btrfs.DirName)
	}
	return resolved, nil
}

// checkPersistent fails if a vault in dir would vanish with the container. Unlike admit, it also applies to existing vaults.
func checkPersistent(dir string) error {
	if err := container.CheckPersistent(dir + "/"); err != nil {
		return fail.NotPersistent("a vault", dir, err)
	}
	return nil
}

// isHarmless reports whether an entry of dir is one that a new vault can take over. Anything in it could be mistaken
// for a damaged file of the vault, apart from the key of an interrupted creation.
func isHarmless(dir string, e fs.DirEntry) bool {
	if !e.IsDir() || !slices.Contains(harmlessEntries, e.Name()) {
		return false
	}
	inside, err := os.ReadDir(filepath.Join(dir, e.Name()))
	return e.Name() == "lost+found" || e.Name() == "keys" || (err == nil && len(inside) == 0)
}

func errNotMounted(dir, why string) *problem.Error {
	return problem.Errorf(problem.CodePoolAbsent, "the disk for %s does not seem to be mounted: %s. Nothing was written.", dir, why)
}

// checkMounted fails if dir is meant to be on a disk that is not mounted. Its mount point looks like an empty directory.
func (svc *Service) checkMounted(dir string) error {
	for _, point := range svc.Pools.Fstab() {
		isAbove := point != "/" && nesting.Contains(point, dir)
		if isAbove && isOnSameDevice(point, filepath.Dir(point)) {
			return errNotMounted(dir, "nothing is mounted at "+point).Hint(hint.Shell("sudo mount %s", point))
		}
	}
	table, err := mounts.Read()
	if err != nil {
		return err
	}
	mount := table.Containing(dir)
	for _, parent := range mounts.DiskParents {
		if !nesting.Contains(parent, dir) {
			continue
		}
		isOnRoot := isOnSameDevice(dir, parent) && isOnSameDevice(parent, "/")
		if isOnRoot || container.IsSystemVolume(mount.Path, mount.Shows.Path) {
			return errNotMounted(dir, "it would be on the system's own disk")
		}
	}
	return nil
}

// checkNotOnSource fails if a directory is in the only pool, or in one whose shares are protected.
// A run checks the same for its share.
func (svc *Service) checkNotOnSource(at vaultpool.Location) error {
	disk, isOnPool := svc.poolUnder(at)
	if !isOnPool {
		return nil
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return err
	}
	isSource := slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Pool == disk.UUID })
	if isSource || len(svc.Pools.List()) == 1 {
		return fail.VaultOnSource(string(at), disk.Name)
	}
	return nil
}

// poolUnder returns the pool that contains the directory of a vault, if there is one.
func (svc *Service) poolUnder(at vaultpool.Location) (pools.View, bool) {
	if !at.IsDirectory() {
		return pools.View{}, false
	}
	disk, notBtrfs := btrfs.OpenPool(existingAncestor(string(at)))
	if notBtrfs != nil {
		return pools.View{}, false
	}
	defer disk.Close() //nolint:errcheck // opened for reading
	view := svc.Pools.Of(disk.UUID(), "")
	return view, view.Usable(false)
}

func isOnSystemDisk(at vaultpool.Location) bool {
	return at.IsDirectory() && isOnSameDevice(string(at), "/")
}

// isOnSameDevice reports whether two paths are, or would be, on one file system.
func isOnSameDevice(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(existingAncestor(a), &first) == nil && syscall.Stat(existingAncestor(b), &second) == nil && first.Dev == second.Dev
}

// existingAncestor returns the longest part of an absolute path that exists.
func existingAncestor(path string) string {
	for path != "/" {
		if _, err := os.Stat(path); err == nil {
			break
		}
		path = filepath.Dir(path)
	}
	return path
}

// CheckGuestDirectory fails if dir cannot hold a vault, or overlaps one of this appliance. A guest can read and delete
// a repository that is there already, so a directory outside the pools must be the caller's own. For root, all are.
func (svc *Service) CheckGuestDirectory(dir string, isCallersOwn bool) error {
	if err := checkPersistent(dir); err != nil {
		return err
	}
	if existingAncestor(dir) == "/" {
		return errNotMounted(dir, "none of its directories exists")
	}
	resolved, err := svc.admit(dir)
	if err != nil {
		return err
	}
	pool, isOnPool := svc.poolUnder(vaultpool.Location(resolved))
	isInPool := isOnPool && nesting.Contains(strings.TrimSuffix(pool.Path, "/"), resolved)
	if !isInPool && !isCallersOwn {
		return problem.Errorf(problem.CodeNeedsRoot, "%s is outside the pools and is not yours, so only root may host a vault there.", dir)
	}
	for _, v := range svc.Vaults.All() {
		own := v.State().Location
		if own.IsDirectory() && (nesting.Contains(string(own), resolved) || nesting.Contains(resolved, string(own))) {
			return problem.Errorf(problem.CodeBadDestination, "%s overlaps vault %s of this appliance.", dir, v.Name())
		}
	}
	return nil
}

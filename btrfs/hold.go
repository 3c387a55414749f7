package btrfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Tasks of one share that are due at the same time use the same snapshot. Each task holds it with a
// symbolic link, so ownership is recorded on disk:
//
//	.btrmesh/snapshots/SHARE-UUID/TIME  the read-only subvolume, or on Rockstor a link to it
//	.btrmesh/send/TASK/TIME             symbolic link, ../../snapshots/SHARE-UUID/TIME
//
// If the task already holds a snapshot of that name from another share, as it may after a failover,
// the link is named TIME+SHARE-UUID.
//
// A link is created before its subvolume, and a subvolume is deleted before its last link. A crash
// can therefore leave a dangling link, which SweepSnapshots removes, but never an unowned
// subvolume. Links are read and compared, never followed.
const sendPath = DirName + "/" + sendName

// hold is a link in the directory of a task.
type hold struct{ task, link string }

// holders maps a snapshot's path in the pool to its holds.
type holders map[string][]hold

// tasks returns the sorted tasks that hold the snapshot at a path.
func (all holders) tasks(at string) []string {
	var tasks []string
	for _, h := range all[at] {
		tasks = append(tasks, h.task)
	}
	slices.Sort(tasks)
	return tasks
}

// holdTarget returns the symbolic link target for a hold.
func holdTarget(share UUID, name string) string {
	return path.Join("../..", snapshotsName, share.String(), name)
}

// holdNames returns the names that a link to a snapshot can have, the usual one first.
func holdNames(share UUID, name string) []string { return []string{name, name + "+" + share.String()} }

// parseHold returns the pool-relative path of the snapshot held by the link with target text. It
// returns false unless holdNames and holdTarget could have produced them.
func parseHold(link, text string) (string, bool) {
	rel, ok := strings.CutPrefix(text, "../../"+snapshotsName+"/")
	dir, name, _ := strings.Cut(rel, "/")
	share, err := ParseUUID(dir)
	_, named := parseSnapshotName(name)
	if !ok || !named || err != nil || !slices.Contains(holdNames(share, name), link) || holdTarget(share, name) != text {
		return "", false
	}
	return snapshotsPath + "/" + rel, true
}

func addHold(dir *os.File, link string, share UUID, name string) error {
	err := unix.Symlinkat(holdTarget(share, name), int(dir.Fd()), link)
	runtime.KeepAlive(dir)
	return sys.Fail("create link", dir.Name()+"/"+link, err)
}

// findHold returns the name of the link in dir that holds a snapshot, or "" if there is none.
func findHold(dir *os.File, share UUID, name string) (string, error) {
	for _, link := range holdNames(share, name) {
		text, err := readHold(dir, link)
		if err != nil {
			return "", err
		}
		if text == holdTarget(share, name) {
			return link, nil
		}
	}
	return "", nil
}

// unlink removes .btrmesh/parent/dir/name, and then dir if it is empty. A missing entry is not an
// error.
func (p *Pool) unlink(parent, dir, name string) error {
	at := path.Join(DirName, parent, dir)
	err := unix.Unlinkat(int(p.dir.Fd()), path.Join(at, name), 0)
	if err == nil || errors.Is(err, unix.ENOENT) {
		err = unix.Unlinkat(int(p.dir.Fd()), at, unix.AT_REMOVEDIR)
	}
	runtime.KeepAlive(p)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTEMPTY) {
		return nil
	}
	return sys.Fail("remove", path.Join(p.path, at, name), err)
}

// readHold returns the target of the link name in dir, or "" if it is not a link.
// It reads the link's extent because readlink(2) updates the access time, which
// would make every listing write to the disk.
func readHold(dir *os.File, name string) (text string, err error) {
	defer sys.WrapError("read hold", dir.Name()+"/"+name, &err)
	var st unix.Stat_t
	err = unix.Fstatat(int(dir.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW)
	runtime.KeepAlive(dir)
	if errors.Is(err, unix.ENOENT) {
		return "", nil
	}
	if err != nil || st.Mode&unix.S_IFMT != unix.S_IFLNK {
		return "", err
	}
	const own = 0 // the tree of dir
	k := fstree.Key{ID: st.Ino, Kind: fstree.TypeExtentData}
	for it, err := range fstree.Search(dir, own, k, k) {
		if err != nil {
			return "", err
		}
		if e, ok := fstree.FileExtentOf(it); ok && e.Kind == fstree.ExtentInline {
			return unix.ByteSliceToString(it.Data[len(it.Data)-int(e.Stored):]), nil
		}
	}
	return "", nil // removed concurrently
}

// HoldSnapshot durably adds a hold on s for task. It is idempotent. It returns ErrNotSubvolume if s
// no longer exists.
func (p *Pool) HoldSnapshot(ctx context.Context, s Snapshot, task string) (err error) {
	defer sys.WrapError("hold snapshot", path.Join(task, s.Name), &err)
	p.holds.Lock()
	defer p.holds.Unlock()
	if err := p.checkInPlace(ctx, s); err != nil {
		return err
	}
	dir, err := p.Dir(sendName, task)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	existing, err := findHold(dir, s.ShareUUID, s.Name)
	if err != nil || existing != "" {
		return err
	}
	for _, link := range holdNames(s.ShareUUID, s.Name) {
		if err = addHold(dir, link, s.ShareUUID, s.Name); !errors.Is(err, unix.EEXIST) {
			break
		}
	}
	if err != nil {
		return err
	}
	return Sync(p.dir)
}

// checkInPlace verifies that s is still at its path. It returns ErrNotSubvolume if s is missing,
// and a different error if another subvolume has replaced it.
func (p *Pool) checkInPlace(ctx context.Context, s Snapshot) error {
	info, err := p.snapshotInfo(s.Path())
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, unix.ENOENT):
		return fmt.Errorf("subvolume %s is gone: %w", s.UUID, ErrNotSubvolume)
	case err == nil && (info.ID != s.ID || info.UUID != s.UUID):
		return fmt.Errorf("the snapshot was replaced by subvolume %s", info.UUID)
	}
	return err
}

// ReleaseSnapshot removes task's hold on s and deletes s if that was the last hold. It does nothing
// if task does not hold s. An already deleted snapshot is not an error. If a running send prevents
// the deletion, it returns EPERM and keeps the hold.
func (p *Pool) ReleaseSnapshot(ctx context.Context, s Snapshot, task string) (err error) {
	defer sys.WrapError("release snapshot", path.Join(task, s.Name), &err)
	p.holds.Lock()
	defer p.holds.Unlock()
	all, err := p.readHolds()
	if err != nil {
		return err
	}
	holds := all[s.Path()]
	own := slices.IndexFunc(holds, func(h hold) bool { return h.task == task })
	if own < 0 {
		return nil
	}
	if len(holds) == 1 {
		if err := p.destroy(ctx, s); err != nil {
			return err
		}
	}
	return p.unlink(sendName, task, holds[own].link)
}

// destroy deletes the subvolume of s if it still exists.
func (p *Pool) destroy(ctx context.Context, s Snapshot) error {
	err := p.checkInPlace(ctx, s)
	if errors.Is(err, ErrNotSubvolume) {
		return p.removeAlias(s.Path())
	}
	if err != nil {
		return err
	}
	if err := p.deleteLocked(s); err != nil && !errors.Is(err, unix.ENOENT) {
		return err
	}
	return p.unlink(snapshotsName, s.ShareUUID.String(), s.Name) // removes a link, and the share's directory if empty
}

// SweepSnapshots removes the dangling holds left by a crash and returns their paths. It ignores
// links that are not holds. It also removes the quota groups of deleted subvolumes.
func (p *Pool) SweepSnapshots(ctx context.Context) (swept []string, err error) {
	defer sys.WrapError("sweep snapshots", p.path, &err)
	p.holds.Lock()
	defer p.holds.Unlock()
	all, err := p.readHolds()
	if err != nil {
		return nil, err
	}
	for at, holds := range all {
		if ctx.Err() != nil {
			return swept, context.Cause(ctx)
		}
		if err := errors.Join(p.removeStub(at), p.removeStub(privatePath(at))); err != nil {
			return swept, err
		}
		if _, err := p.snapshotInfo(at); err == nil {
			continue
		} else if !errors.Is(err, unix.ENOENT) {
			return swept, err
		}
		if err := p.removeAlias(at); err != nil {
			return swept, err
		}
		for _, h := range holds {
			if err := p.unlink(sendName, h.task, h.link); err != nil {
				return swept, err
			}
			swept = append(swept, path.Join(sendName, h.task, h.link))
		}
	}
	slices.Sort(swept)
	return swept, sweepQgroups(ctx, p.dir)
}

// removeStub removes the placeholder that is left of a snapshot when the pool's
// subvolume is replaced by a snapshot of itself. It ignores anything else.
func (p *Pool) removeStub(at string) error {
	stub, err := isStub(p.dir, at)
	if err != nil || !stub {
		return err
	}
	err = unix.Unlinkat(int(p.dir.Fd()), at, unix.AT_REMOVEDIR)
	runtime.KeepAlive(p)
	return sys.Fail("remove placeholder", at, err)
}

// eachName calls do for each entry of the directory at, relative to top. A path that is missing or
// not a directory counts as empty.
func eachName(top *os.File, at string, do func(dir *os.File, name string) error) error {
	dir, err := sys.OpenBeneath(top, at, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOATIME, 0)
	if isNoDirectory(err) {
		return nil
	}
	if err != nil {
		return sys.Fail("list", at, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	names, err := dir.Readdirnames(-1)
	if err != nil && !errors.Is(err, unix.ENOENT) { // ENOENT: removed concurrently
		return sys.Fail("list", at, sys.ErrnoOf(err))
	}
	for _, name := range names {
		if err := do(dir, name); err != nil {
			return err
		}
	}
	return nil
}

// isNoDirectory reports whether opening a directory failed because there is none.
func isNoDirectory(err error) bool {
	return errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP)
}

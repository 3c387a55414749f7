package inventory

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/seq"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/state"
)

// DiskParents are the directories below which an owner or a NAS system mounts further disks.
var DiskParents = slices.Concat(mounts.DiskParents, []string{"/srv"})

// systemMounts may be file systems of their own, but hold no data of the owner.
var systemMounts = []string{"/boot", "/efi", "/nix", "/opt", "/swap", "/tmp", "/usr", "/var"}

// Uncopied lists the data on an appliance that is in no share, as sorted absolute paths.
type Uncopied struct {
	Files    []string // at the top of a pool where that cannot be a share, or where a swap file prevents snapshots
	Folders  []string // likewise
	ReadOnly []string // subvolumes that are no old versions of others
	Changed  []string // writable subvolumes among the snapshots of another tool
	Outside  []string // subvolumes that no mount shows, as POOL:NAME
	Disks    []string // the mount points of file systems that are not pools
}

// Uncopied looks for data that policies cannot copy. It does not read a disk that hangs, or one that only takes copies.
// stores are further directories that hold copies.
func (svc *Service) Uncopied(ctx context.Context, stores []string) (Uncopied, error) {
	disks, err := svc.Pools.Disks()
	if err != nil {
		return Uncopied{}, err
	}
	own := svc.ReportOf(svc.Me)
	holdsCopies := func(dir string) bool {
		return slices.ContainsFunc(stores, func(store string) bool { return isWithin(dir, store) })
	}
	var found Uncopied
	all := svc.Pools.List()
	for _, v := range all {
		isSource := slices.ContainsFunc(own.Tasks, func(t Task) bool { return t.Pool == v.UUID })
		isTarget := slices.ContainsFunc(own.Tasks, func(t Task) bool { return t.Target == svc.Me && t.TargetPool == v.Name })
		isForOtherUse := isTarget || diskOf(disks, v.Path).IsSystem || slices.Contains(stores, v.Path)
		if !v.Usable(false) || (isForOtherUse && !isSource) {
			continue
		}
		if err := svc.addUnlisted(ctx, v, own, &found); err != nil { // status reports an unreadable pool by itself
			svc.Log.Debug("subvolumes not listed", "pool", v.Name, "err", err)
		}
		if v.Path == "/" {
			continue
		}
		top, _ := stall.Try(svc.Pools.Mounts.At(v.Path), func() Uncopied { return uncopiedIn(v.Path, stores) })
		if len(top.Files)+len(top.Folders) == 0 {
			continue
		}
		swap, _ := stall.Try(svc.Pools.Mounts.At(v.Path), func() []string { return swapFilesAt(v.Path) })
		if share, exists := svc.topOf(ctx, v); exists && (len(swap) == 0 || own.accountsFor(v.Name, share)) {
			continue
		}
		found.Files = append(found.Files, slices.DeleteFunc(top.Files, func(file string) bool { return slices.Contains(swap, file) })...)
		found.Folders = append(found.Folders, top.Folders...)
	}
	isKnown := map[string]bool{} // by device
	for _, v := range all {
		isKnown[diskOf(disks, v.Path).Device] = true
	}
	for _, d := range disks {
		isInShare := slices.ContainsFunc(own.Findings, func(f coverage.Finding) bool { return f.Mount.Path == d.Path })
		isKnown[d.Device] = isKnown[d.Device] || isInShare || holdsCopies(d.Path)
	}
	for _, d := range disks {
		if !isKnown[d.Device] && isDataDisk(d, all) && svc.hasFiles(d) {
			isKnown[d.Device] = true
			found.Disks = append(found.Disks, d.Path)
		}
	}
	slices.Sort(found.Disks)
	return found, nil
}

// topOf returns the share that has the files at the top of a pool, and whether there is one.
func (svc *Service) topOf(ctx context.Context, v pools.View) (btrfs.Unlisted, bool) {
	pool, leave, err := svc.Pools.Look(ctx, v)
	if err != nil {
		return btrfs.Unlisted{}, false
	}
	defer leave()
	share, err := pool.Share(ctx, btrfs.TopName)
	return btrfs.Unlisted{Name: share.Name, UUID: share.UUID}, err == nil && share.Top
}

// swapFilesAt returns the active swap files in the subvolume at a path, as far as it can be read.
func swapFilesAt(name string) []string {
	dir, err := os.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOATIME, 0)
	if err != nil {
		return nil
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	files, _ := btrfs.SwapFilesIn(dir)
	return files
}

func isWithin(dir, name string) bool {
	return mounts.Location{Path: dir}.Contains(mounts.Location{Path: name})
}

// diskOf returns the file system that contains a path.
func diskOf(disks []btrfs.FileSystem, name string) (found btrfs.FileSystem) {
	for _, d := range disks {
		if isWithin(d.Path, name) && len(d.Path) > len(found.Path) {
			found = d
		}
	}
	return found
}

// isDataDisk reports whether d is a local disk that is mounted where the owner keeps data.
func isDataDisk(d btrfs.FileSystem, all []pools.View) bool {
	isLocal := strings.HasPrefix(d.Device, "/dev/") || d.Type == "zfs"
	if !isLocal || d.IsSystem || slices.Contains(systemMounts, d.Path) {
		return false
	}
	isNear := func(v pools.View) bool {
		return path.Dir(v.Path) == path.Dir(d.Path) || (v.Path != "/" && isWithin(v.Path, d.Path))
	}
	return slices.ContainsFunc(all, isNear) || slices.ContainsFunc(DiskParents, func(dir string) bool { return isWithin(dir, d.Path) })
}

// hasFiles reports whether a disk has been seen with files. It is then not read again, so that it can sleep.
func (svc *Service) hasFiles(d btrfs.FileSystem) bool {
	svc.mu.Lock()
	wasSeen := svc.usedDisks[d]
	svc.mu.Unlock()
	if wasSeen {
		return true
	}
	isUsed, _ := stall.Try(svc.Pools.Mounts.At(d.Path), func() bool {
		_, err := os.Lstat(path.Join(d.Path, btrfs.DirName)) // the pool of another daemon
		return errors.Is(err, fs.ErrNotExist) && len(visibleEntries(d.Path)) > 0
	})
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.usedDisks[d] = isUsed
	return isUsed
}

// uncopiedIn reads the top directory of a pool, and the folders that lead from there to one of the stores.
func uncopiedIn(dir string, stores []string) (found Uncopied) {
	for _, e := range visibleEntries(dir) {
		if e.Type().IsRegular() {
			found.Files = append(found.Files, path.Join(dir, e.Name()))
		}
	}
	for _, name := range slices.Concat(btrfs.Folders(dir), btrfs.HiddenFolders(dir)) {
		folder := path.Join(dir, name)
		switch {
		case slices.Contains(stores, folder):
		case slices.ContainsFunc(stores, func(store string) bool { return isWithin(folder, store) }):
			beside := uncopiedIn(folder, stores)
			found.Files = append(found.Files, beside.Files...)
			found.Folders = append(found.Folders, beside.Folders...)
		default:
			found.Folders = append(found.Folders, folder)
		}
	}
	return found
}

// addUnlisted adds the subvolumes of a pool that no policy can select, unless the owner knows of them otherwise.
func (svc *Service) addUnlisted(ctx context.Context, v pools.View, own Report, found *Uncopied) error {
	pool, leave, err := svc.Pools.Look(ctx, v)
	if err != nil {
		return err
	}
	defer leave()
	unlisted, err := pool.Unlisted(ctx)
	if err != nil {
		return err
	}
	for _, s := range unlisted {
		switch {
		case own.accountsFor(v.Name, s):
		case s.Elsewhere && s.MountPoint == "":
			found.Outside = append(found.Outside, v.Name+":"+s.Name)
		case s.ReadOnly:
			found.ReadOnly = append(found.ReadOnly, cmp.Or(s.MountPoint, path.Join(v.Path, s.Name)))
		default:
			found.Changed = append(found.Changed, cmp.Or(s.MountPoint, path.Join(v.Path, s.Name)))
		}
	}
	return nil
}

// accountsFor reports whether s has or had a task, is excluded, has a warning of its own, or is the image of a container.
func (r Report) accountsFor(pool string, s btrfs.Unlisted) bool {
	hasTask := slices.ContainsFunc(r.Tasks, func(t Task) bool { return t.Share.Subvolume == s.UUID || slices.Contains(t.Former, s.UUID) })
	isExcluded := slices.ContainsFunc(r.Policies, func(p state.Policy) bool { return !p.Disabled && model.MatchesShare(p.Exclude, pool, s.Name) })
	hasFinding := s.MountPoint != "" && slices.ContainsFunc(r.Findings, func(f coverage.Finding) bool { return f.Mount.Path == s.MountPoint })
	return hasTask || isExcluded || hasFinding || model.IsTransient(s.Name)
}

// visibleEntries returns the sorted entries that the owner has made in a directory, as far as it can be read. It updates
// no access time.
func visibleEntries(name string) []fs.DirEntry {
	dir, err := os.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOATIME, 0)
	if err != nil {
		return nil
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	entries, _ := dir.ReadDir(-1)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return seq.Filter(entries, func(e fs.DirEntry) bool {
		return !strings.HasPrefix(e.Name(), ".") && !slices.Contains(btrfs.SystemEntries, e.Name())
	})
}

package coverage

import (
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/seq"
)

// staleMount reports whether a mount that is meant to show a share shows something else.
func (m Machine) staleMount(mount mounts.Mount) (Finding, bool) {
	shown, isOfPool := m.Subvolumes[mount.Path]
	if !isOfPool {
		return Finding{}, false
	}
	name := path.Base(mount.Path)
	isNamedAfter := func(s Share) bool { return s.At.Top() == mount.Shows.Top() && path.Base(s.Name) == name }
	keepsItsName := path.Base(mount.Shows.Path) == name && mount.Folder == "."
	f := Finding{Mount: mount}
	var found bool
	switch {
	case IsPrivate(mount.Shows):
		// Rockstor mounts the first subvolume whose path ends in the share's name. The mount outlasts the upgrade that renames it.
		label, isRenamed := rockstor.Label(path.Base(mount.Shows.Path))
		hadName := keepsItsName || (isRenamed && strings.HasPrefix(label, name+"-"))
		f.Kind = ReplicaMounted
		f.Share, found = m.find(func(s Share) bool { return hadName && isNamedAfter(s) && !s.Mounted })
	case shown.Deleted:
		f.Kind = DeletedMounted
		f.Share, found = m.find(func(s Share) bool { return s.IsCopied && slices.Contains(s.Former, shown.UUID) })
		if !found {
			f.Share, found = m.find(func(s Share) bool { return s.IsCopied && s.At == mount.Shows })
		}
	case !keepsItsName || slices.ContainsFunc(m.Shares, func(s Share) bool { return s.IsCopied && isNamedAfter(s) }):
		// A mount of photos-old under that name is deliberate, and Rockstor makes one at every start.
		f.Kind = ReplacedMounted
		f.Other, _ = m.find(func(s Share) bool { return s.UUID == shown.UUID })
		f.Other.UUID = shown.UUID // a read-only one is not among the shares
		f.Share, found = m.Successor(f.Other)
	}
	return f, found
}

// mountInside reports whether a mount puts a directory without a copy into a copied share.
func (m Machine) mountInside(mount mounts.Mount) (Finding, bool) {
	share := m.shareAt(mount.On)
	needsCopy := hasOwnersFiles(mount, share) && !m.showsCopies(mount) && mount.Path != m.StateDir
	if !share.IsCopied || m.isRoot(share) || !needsCopy {
		return Finding{}, false
	}
	other := m.shareAt(mount.Shows)
	omission, isIgnoredThere := other.ignores(mount.Shows)
	_, isIgnoredHere := share.ignores(mount.On)
	lacksWantedFiles := isIgnoredThere && !isIgnoredHere
	if other.IsLeftOut || (other.IsCopied && !lacksWantedFiles) {
		return Finding{}, false
	}
	folder, _ := share.At.Rel(mount.On)
	return Finding{Kind: MountInside, Share: share, Mount: mount, Folder: folder, Other: other, Content: m.classify(mount), Ignored: omission}, true
}

// classify returns the Content of a mount inside a share.
func (m Machine) classify(mount mounts.Mount) Content {
	image, isImage := m.Images[mount.Path]
	switch {
	case slices.Contains(m.Empty, mount.Path):
		return NoFiles
	case isImage && mount.ReadOnly && m.shareAt(image).copiesFile(image):
		return CopiedImage
	}
	return UncopiedFiles
}

// MountsInside returns the mounts that put a directory without a copy into a copied share.
func (m Machine) MountsInside() []mounts.Mount {
	return seq.Filter(m.Mounts, func(mount mounts.Mount) bool {
		_, isInside := m.mountInside(mount)
		return isInside
	})
}

// isRoot reports whether s is the root file system, in which every other is mounted.
func (m Machine) isRoot(s Share) bool { return m.Mounts.Locate("/") == s.At }

// derivedTypes are the file systems that store no files of their own.
var derivedTypes = strings.Fields(`binfmt_misc bpf cgroup cgroup2 configfs debugfs devpts devtmpfs efivarfs fusectl hugetlbfs mqueue
	nfsd nsfs overlay proc pstore rpc_pipefs securityfs selinuxfs squashfs sysfs tracefs
	fuse.fuse-overlayfs fuse.gvfsd-fuse fuse.lxcfs fuse.portal`)

// hasOwnersFiles reports whether a mount in a share is more than the machinery of the system or of a container.
func hasOwnersFiles(mount mounts.Mount, in Share) bool {
	isScratch := mount.Type == "tmpfs" && (in.System || mount.Source == "shm")
	isOfContainer := model.IsTransient(mount.Shows.Path) || model.IsTransient(mount.On.Path)
	return !isScratch && !isOfContainer && !slices.Contains(derivedTypes, mount.Type)
}

// showsCopies reports whether a mount has nothing but backups, or puts unchanged snapshots on display.
func (m Machine) showsCopies(mount mounts.Mount) bool {
	isUnchanged := m.Changed[m.Subvolumes[mount.Path].UUID] == 0
	return (showsSnapshots(m.Mounts, mount) && isUnchanged) || slices.Contains(m.BackupDisks, mount.Path)
}

// ShowsForeignSnapshot reports whether a mount may put a snapshot of another tool on display.
func (m Machine) ShowsForeignSnapshot(mount mounts.Mount) bool {
	return showsSnapshots(m.Mounts, mount) && !IsPrivate(mount.Shows) && !mount.Deleted
}

func showsSnapshots(table mounts.Table, mount mounts.Mount) bool {
	shown := mount.Shows.Path
	if rel, isInRoot := table.Locate("/").Rel(mount.Shows); isInRoot { // openSUSE's live root is itself in .snapshots
		shown = rel
	}
	return IsPrivate(mount.Shows) || strings.Contains(shown+"/", ".snapshots/") || path.Base(mount.Path) == ".snapshots"
}

// snapshotsIn returns the mount points of the snapshots that are on display below a mount, latest mount first.
func snapshotsIn(table mounts.Table, outer mounts.Mount) (paths []string) {
	for _, mount := range slices.Backward(table) {
		if strings.HasPrefix(mount.Path, outer.Path+"/") && showsSnapshots(table, mount) {
			paths = append(paths, mount.Path)
		}
	}
	return paths
}

// MountsOf returns the mount points that would be stale if the subvolume at dir were deleted, in an order in which they
// can be unmounted. It omits those through which dir is reached.
func MountsOf(table mounts.Table, dir string) (paths []string) {
	at := table.Locate(dir)
	for _, mount := range slices.Backward(table) {
		leadsToIt := mounts.Location{Path: mount.Path}.Contains(mounts.Location{Path: dir})
		if at.Contains(mount.Shows) && !mount.Deleted && !leadsToIt {
			paths = slices.Concat(paths, snapshotsIn(table, mount), []string{mount.Path})
		}
	}
	return paths
}

// IsPrivate reports whether a directory belongs to the snapshots and replicas of a pool.
func IsPrivate(dir mounts.Location) bool {
	return strings.Contains(dir.Path+"/", "/"+btrfs.DirName+"/")
}

// contentOf describes the directory that a mount shows, in terms that stay the same when it is mounted again.
func contentOf(mount mounts.Mount) string {
	switch {
	case mount.Automatic:
		return "autofs"
	case strings.HasPrefix(mount.Source, "/dev/"): // the names of devices change
		return mount.Type + " " + mount.Shows.Path
	}
	return mount.Type + " " + mount.Source + " " + mount.Shows.Path
}

package coverage

import (
	"path"
	"slices"

	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/machine/rockstor"
)

// Rockstor mounts a share when it first sees its name, and at start-up. It never replaces a mount, and a new subvolume
// under a name that it knows stays unmounted.

// isServed reports whether s is a copied share that clients expect at Rockstor's mount point for its name.
func (m Machine) isServed(s Share) bool {
	isAtTop := !s.Top && path.Base(s.Name) == s.Name && rockstor.CanParse(s.Name)
	return m.Rockstor && s.IsCopied && isAtTop && rockstor.Manages(m.Mounts, s.At.Join(".."))
}

// wrongMount reports whether Rockstor's mount point of a share shows a subvolume that no record relates to the share.
func (m Machine) wrongMount(mount mounts.Mount) (Finding, bool) {
	share, found := m.find(func(s Share) bool {
		return path.Base(mount.Path) == s.Name && mount.Path == rockstor.MountPoint(s.Name) && m.isServed(s)
	})
	switch {
	case !found || rockstor.Occupies(mount, share.At):
		return Finding{}, false
	case mount.Deleted:
		return Finding{Kind: DeletedMounted, Share: share, Mount: mount}, true
	}
	return Finding{Kind: OtherMounted, Share: share, Mount: mount, Other: m.shareAt(mount.Shows)}, !share.At.Contains(mount.Shows)
}

// Unmounted returns a finding for each share that has nothing at Rockstor's mount point. [Compare] omits these, because
// Rockstor makes such a directory immutable, so it is usually empty.
func (m Machine) Unmounted() (found []Finding) {
	for _, s := range m.Shares {
		at := rockstor.MountPoint(s.Name)
		if m.isServed(s) && !slices.ContainsFunc(m.Mounts, func(mount mounts.Mount) bool { return mount.Path == at }) {
			found = append(found, Finding{Kind: NotMounted, Share: s, Mount: mounts.Mount{Path: at}})
		}
	}
	return found
}

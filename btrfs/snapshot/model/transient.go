package model

import (
	"path"
	"regexp"
	"slices"
)

// transient matches the layers of the btrfs drivers of Docker, Podman, containerd, LXD and Incus, and
// the ephemeral containers of systemd-nspawn.
var transient = regexp.MustCompile(
	`(^|/)((btrfs/subvolumes|io\.containerd\.snapshotter\.v1\.btrfs|storage-pools/[^/]+/(images|[a-z-]+-snapshots))/|\.#)`)

// IsTransient reports whether a share's name is that of a subvolume that a container tool creates and
// deletes by itself. Such a subvolume is copied only if the owner asks for it by name.
func IsTransient(name string) bool { return transient.MatchString(name) }

// SnapperStore is the subvolume in which snapper keeps the snapshots of the share around it.
const SnapperStore = ".snapshots"

// IsOfTool reports whether p is a transient subvolume or a SnapperStore. Their records have no identity.
func (p Part) IsOfTool() bool { return p.Excluded && p.Share.IsZero() }

// withOneToolPartPerDirectory shortens a list of parts, which still shows where a restore leaves layers out.
func withOneToolPartPerDirectory(parts []Part) []Part {
	isListed := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(parts), func(p Part) bool {
		if !p.IsOfTool() {
			return false
		}
		isRepeated := isListed[path.Dir(p.Path)]
		isListed[path.Dir(p.Path)] = true
		return isRepeated
	})
}

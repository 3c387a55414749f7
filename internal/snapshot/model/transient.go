package model

import "regexp"

// transient matches the layers of the btrfs drivers of Docker, Podman, containerd, LXD and Incus, and
// the ephemeral containers of systemd-nspawn.
var transient = regexp.MustCompile(
	`(^|/)((btrfs/subvolumes|io\.containerd\.snapshotter\.v1\.btrfs|storage-pools/[^/]+/(images|[a-z-]+-snapshots))/|\.#)`)

// IsTransient reports whether a share's name is that of a subvolume that a container tool creates and
// deletes by itself. Such a subvolume is copied only if the owner asks for it by name.
func IsTransient(name string) bool { return transient.MatchString(name) }

// Package coverage finds the places where clients see other files than those in the snapshots of a share.
// Its functions are pure.
//
// Mounts are compared, not recorded. Every scan calls Compare. Only the owner's acceptance is stored, as a dismissal.
package coverage

import (
	"path"
	"slices"
	"strconv"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/mounts"
	"btrmesh/state"
)

// Kind says how the files in use differ from a share.
type Kind string

// The kinds of finding.
const (
	MountInside     Kind = "mount_inside"     // files without a copy are mounted in the share
	ReplacedMounted Kind = "replaced_mounted" // a mount shows the subvolume that the share has replaced
	DeletedMounted  Kind = "deleted_mounted"  // a mount shows a deleted subvolume instead of the share
	ReplicaMounted  Kind = "replica_mounted"  // the share's mount point shows a replica
	OtherMounted    Kind = "other_mounted"    // Rockstor's mount point of the share shows an unrelated subvolume
	NotMounted      Kind = "not_mounted"      // Rockstor has not mounted the share; see [Machine.Unmounted]
	SavedUnmounted  Kind = "saved_unmounted"  // the same, and its mount point has files
	ReplacedChanged Kind = "replaced_changed" // files were saved in the subvolume that the share has replaced
)

// IsAboutMount reports whether a finding of this kind has a Mount.
func (k Kind) IsAboutMount() bool { return k != ReplacedChanged }

// Code returns the code of the warning about k.
func (k Kind) Code() string { return "share." + string(k) }

// Content says whether a finding is about files without a copy. Only a MountInside may not be.
type Content uint8

// The contents.
const (
	UncopiedFiles Content = iota
	NoFiles               // an empty file system in memory
	CopiedImage           // a read-only view of an image file that has a copy
)

// Share is a local share or part.
type Share struct {
	btrfs.Share
	PoolName string
	At       mounts.Location
	Former   []btrfs.UUID // see state.Share

	IsCopied  bool // a task copies it
	IsLeftOut bool // the owner has decided that it needs no copy

	Filters []Filter // one for each task that copies it
}

// Address returns the name of s with that of its pool.
func (s Share) Address() string { return s.PoolName + ":" + s.Name }

// Finding is one difference between a share and the files in use.
type Finding struct {
	Kind   Kind
	Share  Share
	Mount  mounts.Mount // see Kind.IsAboutMount
	Folder string       // for MountInside, the path of the mount point in Share
	Other  Share        // that has the files in use; zero if they are in no writable share
	Files  uint64       // if it is about no mount; see Machine.Changed

	Content Content
	Ignored Omission // for MountInside, if Other is copied without the mounted folder

	Snapshots []string // the mount points of the snapshots on display in Mount, which keep it busy

	Accepted bool // the owner has dismissed its warning
}

// NeedsDecision reports whether files lack a copy without the owner's consent.
func (f Finding) NeedsDecision() bool { return f.Content == UncopiedFiles && !f.Accepted }

// Path returns where the files are.
func (f Finding) Path() string {
	switch {
	case f.Kind.IsAboutMount():
		return f.Mount.Path
	case f.Other.Path != "":
		return f.Other.Path
	}
	return f.Other.Address()
}

// Dismissal returns the record that accepts f. It outlasts a restart, but covers no other mount, later swap or
// later write.
func (f Finding) Dismissal() state.Alert {
	d := state.Alert{Code: f.Kind.Code()}
	switch f.Kind {
	case MountInside:
		d.Subject = path.Join(f.Share.Address(), f.Folder)
		d.Text = contentOf(f.Mount)
	case ReplacedChanged:
		d.Subject = f.Other.Address()
		d.Text = strconv.FormatUint(f.Files, 10)
	default:
		d.Subject = f.Mount.Path
		d.Text = strconv.FormatUint(f.Mount.Subvolume, 10)
	}
	return d
}

// Machine is the state of an appliance's mounts and shares.
type Machine struct {
	Mounts     mounts.Table
	Subvolumes map[string]Subvolume // by mount point, for the mounts of pools
	Shares     []Share
	Rockstor   bool                  // it mounts the shares
	StateDir   string                // the owner may mount something there to keep the keys out of a share
	Changed    map[btrfs.UUID]uint64 // by replaced subvolume or visible snapshot, a checksum of the files saved in it since; zero if none

	BackupDisks []string                   // the mount points that show a pool or vault, and no files without a copy
	Empty       []string                   // the mount points that are known to show no file
	Images      map[string]mounts.Location // by mount point, the file behind a loop device
}

// NewMachine returns a machine without mounts or shares.
func NewMachine() Machine {
	return Machine{Subvolumes: map[string]Subvolume{}, Changed: map[btrfs.UUID]uint64{}, Images: map[string]mounts.Location{}}
}

// Subvolume is the subvolume that a mount shows.
type Subvolume struct {
	UUID    btrfs.UUID
	Deleted bool
}

// Compare compares the mounts and the replaced subvolumes of m with its shares.
func Compare(m Machine) (found []Finding) {
	for _, mount := range m.Mounts {
		f, differs := m.staleMount(mount)
		if !differs {
			f, differs = m.wrongMount(mount)
		}
		if differs {
			f.Snapshots = snapshotsIn(m.Mounts, mount)
		} else {
			f, differs = m.mountInside(mount)
		}
		if !differs {
			continue
		}
		// A mount propagates to every mount of the share.
		i := slices.IndexFunc(found, func(other Finding) bool { return other.Dismissal() == f.Dismissal() })
		if i < 0 {
			found = append(found, f)
		} else if f.NeedsDecision() && !found[i].NeedsDecision() {
			found[i] = f
		}
	}
	for _, old := range m.Shares {
		if m.Changed[old.UUID] == 0 || slices.ContainsFunc(found, func(f Finding) bool { return f.Other.UUID == old.UUID }) {
			continue
		}
		if successor, isReplaced := m.Successor(old); isReplaced {
			found = append(found, Finding{Kind: ReplacedChanged, Share: successor, Other: old, Files: m.Changed[old.UUID]})
		}
	}
	return found
}

// Successor returns the copied share that has replaced old, unless old has become a share in its own right.
func (m Machine) Successor(old Share) (Share, bool) {
	if old.IsCopied || old.IsLeftOut {
		return Share{}, false
	}
	return m.find(func(s Share) bool { return s.IsCopied && slices.Contains(s.Former, old.UUID) })
}

func (m Machine) find(matches func(Share) bool) (Share, bool) {
	i := slices.IndexFunc(m.Shares, matches)
	if i < 0 {
		return Share{}, false
	}
	return m.Shares[i], true
}

// shareAt returns the innermost share that contains a directory, or the zero Share.
func (m Machine) shareAt(dir mounts.Location) (found Share) {
	for _, s := range m.Shares {
		if s.At.Contains(dir) && len(s.At.Path) > len(found.At.Path) {
			found = s
		}
	}
	return found
}

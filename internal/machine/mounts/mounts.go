// Package mounts reads the mount table as a list of directories that are shown in the place of others.
// It touches none of the mounted file systems.
package mounts

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// DiskParents are the directories below which a path is meant to be on another disk.
var DiskParents = []string{"/mnt", "/mnt2", "/media", "/run/media"}

// Location identifies a directory, whichever mount leads to it.
type Location struct {
	Major, Minor int    // the device number of its file system
	Path         string // from the top of that file system, starting with a slash
}

// Join returns the location of a path below l.
func (l Location) Join(rel string) Location {
	l.Path = path.Join(l.Path, rel)
	return l
}

// Top returns the top directory of the file system of l.
func (l Location) Top() Location {
	l.Path = "/"
	return l
}

// Rel returns the path of inner relative to l, which is "." for l itself. It returns false if inner is not in l.
func (l Location) Rel(inner Location) (string, bool) {
	if l == inner {
		return ".", true
	}
	rel, isBelow := strings.CutPrefix(inner.Path, strings.TrimSuffix(l.Path, "/")+"/")
	return rel, isBelow && l.Top() == inner.Top()
}

// Contains reports whether inner is l or lies below it.
func (l Location) Contains(inner Location) bool {
	_, contains := l.Rel(inner)
	return contains
}

// Mount is a mount that no other hides.
type Mount struct {
	Path     string   // the mount point
	On       Location // the directory that it covers; zero for the root
	Shows    Location // if Deleted, where that directory was
	Deleted  bool
	Type     string // such as "ext4"
	Source   string // such as "/dev/sdb1"
	ReadOnly bool
	// Automatic is set if the system mounts it on demand. In between, its Type is "autofs".
	Automatic bool
	// Receives is set if mounts and unmounts propagate to it from another mount.
	Receives bool

	Subvolume uint64 // on btrfs, the ID of the subvolume that contains Shows
	// Folder is the path of Shows in that subvolume. It is "." for the whole, and empty if the kernel no longer knows it.
	Folder string
}

// Table lists the visible mounts of this process.
type Table []Mount

// Read returns the present table.
func Read() (Table, error) {
	entries, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("read the mount table: %w", err)
	}
	return TableOf(entries), nil
}

// Locate returns the location of an absolute path without symbolic links, or zero if no mount contains it.
func (t Table) Locate(name string) Location {
	m := t.Containing(name)
	if m.Path == "" {
		return Location{}
	}
	return m.Shows.Join(strings.TrimPrefix(name, m.Path))
}

// Containing returns the mount that an absolute path without symbolic links is on, or zero if there is none.
func (t Table) Containing(name string) (found Mount) {
	for _, m := range t {
		contains := Location{Path: m.Path}.Contains(Location{Path: name})
		if contains && len(m.Path) > len(found.Path) {
			found = m
		}
	}
	return found
}

// attachment is a path in a mount on which another is mounted.
type attachment struct {
	parent int
	path   string
}

// tree relates the entries of the kernel's table.
type tree struct {
	byID    map[int]*mountinfo.Info
	covered map[attachment]bool
}

// TableOf is like Read, for entries that the caller has read.
func TableOf(entries []*mountinfo.Info) (table Table) {
	all := tree{byID: map[int]*mountinfo.Info{}, covered: map[attachment]bool{}}
	for _, e := range entries {
		all.byID[e.ID] = e
		if e.Mountpoint != "/" {
			all.covered[attachment{e.Parent, e.Mountpoint}] = true
		}
	}
	for _, e := range entries {
		if all.isVisible(e) {
			m := describe(e)
			m.On = all.beneath(e)
			m.Automatic = slices.ContainsFunc(all.ancestry(e), func(link *mountinfo.Info) bool {
				return link.FSType == "autofs" && link.Mountpoint == e.Mountpoint
			})
			table = append(table, m)
		}
	}
	return table
}

// ancestry returns e and the mounts that it is attached to. A table that changed while it was read may have a cycle.
func (t tree) ancestry(e *mountinfo.Info) (chain []*mountinfo.Info) {
	for ; e != nil && len(chain) < len(t.byID); e = t.byID[e.Parent] {
		chain = append(chain, e)
		if e.Mountpoint == "/" {
			break
		}
	}
	return chain
}

// isVisible reports whether nothing is mounted on top of e, or on a directory that leads to it.
func (t tree) isVisible(e *mountinfo.Info) bool {
	for _, link := range t.ancestry(e) {
		for dir := path.Dir(link.Mountpoint); len(dir) > 1; dir = path.Dir(dir) {
			if t.covered[attachment{link.Parent, dir}] {
				return false
			}
		}
	}
	return !t.covered[attachment{e.ID, e.Mountpoint}]
}

// beneath returns the directory under all the mounts at the mount point of e.
func (t tree) beneath(e *mountinfo.Info) Location {
	for _, outer := range t.ancestry(e) {
		if outer.Mountpoint != e.Mountpoint {
			return Location{outer.Major, outer.Minor, outer.Root}.Join(strings.TrimPrefix(e.Mountpoint, outer.Mountpoint))
		}
	}
	return Location{}
}

// optionEscapes undoes the kernel's escaping of a subvolume's path.
var optionEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\054`, ",", `\134`, `\`)

func describe(e *mountinfo.Info) Mount {
	root, isDeleted := strings.CutSuffix(e.Root, "//deleted")
	m := Mount{
		Path: e.Mountpoint, Shows: Location{e.Major, e.Minor, root}, Deleted: isDeleted,
		Type: e.FSType, Source: e.Source, ReadOnly: strings.HasPrefix(e.Options+",", "ro,"),
		Receives: strings.Contains(e.Optional, "master:") || strings.Contains(e.Optional, "shared:"),
	}
	_, options, _ := strings.Cut(e.VFSOptions, ",subvolid=")
	id, name, isNamed := strings.Cut(options, ",subvol=")
	subvolume, err := strconv.ParseUint(id, 10, 64)
	if err != nil { // not btrfs
		return m
	}
	m.Subvolume = subvolume
	folder, isInside := m.Shows.Top().Join(optionEscapes.Replace(name)).Rel(m.Shows)
	switch {
	case isNamed && isInside:
		m.Folder = folder
	case isDeleted: // a deleted subvolume has no name
		m.Folder = "."
	}
	return m
}

package pools

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
)

// systemPool names the root file system if it has no label, as many installers leave it.
const systemPool = "system"

// name returns the pool name of a file system and whether tasks or grants refer to it. Their name takes precedence over
// the label. A backup disk keeps its name, and another with its label is numbered. Any other ambiguous name gets the start
// of the UUID appended, so names do not depend on mount order.
func (f Facts) name(m btrfs.Mount) (name string, meant bool) {
	name = m.Label
	if name == "" && slices.ContainsFunc(f.Mounts, func(o btrfs.Mount) bool { return o.UUID == m.UUID && o.Path == "/" }) {
		name = systemPool
	}
	for _, t := range f.meant {
		if t.ID == m.UUID {
			name, meant = t.Name, true
		}
	}
	unique := name + "-" + m.UUID.String()[:8]
	switch asTarget := f.targetName(m); {
	case name == "":
		return "", meant
	case slices.ContainsFunc(f.meant, func(t Meant) bool { return t.ID != m.UUID && t.Name == name }):
		return unique, meant
	case meant:
		return name, true
	case asTarget != "":
		return asTarget, false
	case f.hasCopiesUnder(name):
		return f.numbered(m), false
	case slices.ContainsFunc(f.Mounts, func(o btrfs.Mount) bool { return o.UUID != m.UUID && o.Label == name }):
		return unique, false
	}
	return name, false
}

// targetName returns the name under which a disk has received copies, or "". It ends when the disk gets another label.
func (f Facts) targetName(m btrfs.Mount) (name string) {
	for _, t := range f.targets {
		comesFromLabel := t.Name == m.Label || strings.HasPrefix(t.Name, m.Label+"-")
		if t.Disk == m.UUID && comesFromLabel && len(t.Name) > len(name) {
			name = t.Name
		}
	}
	return name
}

// hasCopiesUnder reports whether a backup disk has received copies under a name.
func (f Facts) hasCopiesUnder(name string) bool {
	return slices.ContainsFunc(f.targets, func(t Target) bool { return t.Name == name && !t.Disk.IsZero() })
}

// numbered returns the name of a further disk with the label of a backup disk: usb-2, or the next free one.
func (f Facts) numbered(m btrfs.Mount) string {
	earlier := 0 // the mounted disks that need a number too, and take theirs first
	for _, other := range OnePerFileSystem(f.Mounts) {
		if other.UUID == m.UUID {
			break
		}
		if other.Label == m.Label && f.targetName(other) == "" && !isReferenced(other.UUID, f.meant) {
			earlier++
		}
	}
	for n := 2; ; n++ {
		name := fmt.Sprintf("%s-%d", m.Label, n)
		isLabel := slices.ContainsFunc(f.Mounts, func(o btrfs.Mount) bool { return o.Label == name })
		isMeant := slices.ContainsFunc(f.meant, func(t Meant) bool { return t.Name == name })
		switch {
		case isLabel || isMeant || f.hasCopiesUnder(name):
		case earlier == 0:
			return name
		default:
			earlier--
		}
	}
}

// Superseded returns the view of an unplugged backup disk, if an unused disk with its label could take its place.
func (p *Set) Superseded(name string) (View, bool) {
	targets := p.Targets()
	i := slices.IndexFunc(targets, func(t Target) bool { return t.Name == name && !t.Disk.IsZero() })
	if _, isListed := p.Named(name); isListed || i < 0 {
		return View{}, false
	}
	v := View{Name: name, UUID: targets[i].Disk}.Absent("its file system, " + targets[i].Disk.String() + ", was not found")
	disk, found := p.Instead(v)
	return v, found && !slices.ContainsFunc(targets, func(t Target) bool { return t.Disk == disk.UUID })
}

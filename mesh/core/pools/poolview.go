package pools

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/blockdev"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
)

// View describes the state of a pool and how to fix it if it is unusable.
type View struct {
	Place
	UUID    btrfs.UUID // zero as long as it is not known
	State   control.PoolState
	Problem string    // a sentence: why the pool is not open; "" when it is
	Hints   hint.List // suggested fixes for Problem
	Mount   hint.Hint // the command that mounts it

	There btrfs.Mount // the mount at Path, which may be a different file system

	Evidence VaultEvidence // zero for a btrfs pool
	StoredOn btrfs.UUID    // the btrfs file system that has the directory of a vault, if any
	Stall    error         // not nil if the pool is unusable only because it does not answer

	VaultDisk blockdev.Disk // beneath the directory of a vault that is not on btrfs
	Refuses   bool          // the storage of a vault is there, but its disk fails, or its server or the login is not accepted
}

// Disk returns the only disk beneath an open pool or vault.
func (v View) Disk() blockdev.Disk {
	if !v.Usable(false) {
		return ""
	}
	return cmp.Or(v.VaultDisk, blockdev.OfBtrfs(cmp.Or(v.StoredOn, v.UUID).String()))
}

// Usable reports whether the pool can be opened, for writing if write is set.
func (v View) Usable(write bool) bool {
	return v.State == control.PoolOpen || v.State == control.PoolReadOnly && !write
}

// IsUnplugged reports whether neither the pool nor another btrfs file system is mounted in its place.
// A server that is off counts as unplugged too.
func (v View) IsUnplugged() bool {
	return v.State == control.PoolAbsent && v.There.UUID.IsZero() && !v.Refuses
}

// Obstacle returns the problem if the pool must be mounted, be remounted or answer again before sending, and ""
// otherwise. Other problems may be transient, so a run is still attempted.
func (v View) Obstacle() string {
	if v.State == control.PoolAbsent || v.State == control.PoolReadOnly || v.IsSilent() {
		return v.Problem
	}
	return ""
}

// Error reports that a pool is unusable.
type Error struct{ View }

func (e *Error) Error() string { return e.Problem }

// Unwrap returns e.Stall.
func (e *Error) Unwrap() error { return e.Stall }

// As lets errors.As convert e to a *problem.Error for the operator.
func (e *Error) As(target any) bool {
	controlErr, ok := target.(**problem.Error)
	if ok {
		*controlErr = fail.PoolAbsent(e.Problem, e.Hints)
	}
	return ok
}

// LeftOut is the state of a btrfs mount that is not a pool. Its view has no name.
const LeftOut control.PoolState = "left out"

// Meant is a file system that tasks or grants refer to, with the name they use.
type Meant struct {
	Name string
	ID   btrfs.UUID
}

func isReferenced(id btrfs.UUID, meant []Meant) bool {
	return slices.ContainsFunc(meant, func(t Meant) bool { return t.ID == id })
}

// Target is a local pool that enabled tasks of this appliance send to. Unlike a Meant, it does not reserve its name.
type Target struct {
	Name string
	Disk btrfs.UUID // the file system that has their replicas; zero if none has any yet
}

// Facts is the input to Decide.
type Facts struct {
	Me       string        // ID of this appliance
	stateDir string        // directory of the appliance's key
	Want     []Place       // as configured; empty: the mounted file systems with a label are the pools
	Mounts   []btrfs.Mount // one per entry of Want, or all btrfs mounts if Want is empty
	meant    []Meant
	targets  []Target
	before   []View   // the previous result
	Fstab    []string // mount points in /etc/fstab
}

// Decide determines the pools and their states. It runs before any pool is opened for writing, to
// protect a file system that differs from the expected one, belongs to another appliance, or is
// only partly mounted.
func Decide(f Facts) []View {
	list := make([]View, 0, len(f.Mounts))
	for i, at := range f.Want {
		v := f.classify(at, f.Mounts[i])
		if primary := f.primaryOf(i); primary != i {
			v = v.duplicateOf(f.Want[primary].Name, f.Mounts[primary])
		}
		list = append(list, v)
	}
	if len(f.Want) == 0 {
		list = f.discover()
	}
	slices.SortFunc(list, func(a, b View) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Path, b.Path)) })
	return list
}

// primaryOf returns the index of the configured pool that represents the file system of pool i. If
// several have its UUID, it prefers the one whose name tasks or grants use, then the one that was
// mounted first, then the one that is listed first.
func (f Facts) primaryOf(i int) int {
	id := f.Mounts[i].UUID
	if id.IsZero() {
		return i
	}
	var same []int
	for j, m := range f.Mounts {
		if m.UUID == id {
			same = append(same, j)
		}
	}
	rank := func(j int) int {
		return rankOf(slices.Contains(f.meant, Meant{f.Want[j].Name, id}), !f.Mounts[j].Duplicate)
	}
	return slices.MinFunc(same, func(a, b int) int { return cmp.Compare(rank(a), rank(b)) })
}

// rankOf turns preferences, the most important first, into a sort key. The best has the lowest.
func rankOf(preferences ...bool) (rank int) {
	for _, met := range preferences {
		rank *= 2
		if !met {
			rank++
		}
	}
	return rank
}

// duplicateOf returns v marked as unusable because another pool, mounted as m, has the same UUID.
func (v View) duplicateOf(pool string, m btrfs.Mount) View {
	v.UUID = btrfs.UUID{} // tasks and grants resolve to the other pool
	if v.There.Duplicate == m.Duplicate {
		return v.Failed("it is the same file system as pool "+pool, hint.Say("list it only once in the configuration"))
	}
	return v.Failed("it is a clone of pool "+pool+" and has the same UUID",
		hint.Shell("sudo umount %s && sudo btrfstune -u DEVICE", v.Path).Intro("to give it its own"))
}

// discover finds the pools where none is configured.
func (f Facts) discover() []View {
	var list []View
	for _, m := range OnePerFileSystem(f.Mounts) {
		v := View{Path: m.Path, State: LeftOut, There: m}
		name, meant := f.name(m)
		switch {
		case m.UUID.IsZero():
			v.Problem = shell.Plain(m.Err.Error())
		case name == "":
			v.Problem = fmt.Sprintf("the btrfs at %s is not a pool because it has no label", m.Path)
			v.Hints = hint.List{hint.Shell("sudo btrfs filesystem label %s NAME", m.Path).Intro("give the btrfs a label")}
		case !m.Top && !m.Used && !meant && m.Path != "/" && !f.isPartOfTarget(name, m):
			v.Problem = fmt.Sprintf("%s is not a pool because only part of the btrfs %s is mounted there, such as a share", m.Path, name)
			v.Hints = hint.List{mountTop(m.UUID, "DIRECTORY").Intro("mount the top level of the btrfs too")}
		default:
			v = f.classify(Place{Name: name, Path: m.Path}, m)
		}
		list = append(list, v)
	}
	for _, t := range f.meant {
		if !slices.ContainsFunc(list, func(v View) bool { return v.UUID == t.ID }) {
			name, _ := f.name(btrfs.Mount{UUID: t.ID})
			list = append(list, f.missing(name, t.ID))
		}
	}
	return list
}

// isPartOfTarget reports whether m is a subvolume of a backup disk that cannot serve as its pool. A subvolume that is
// configured as a pool can, unless the replicas are elsewhere on the disk.
func (f Facts) isPartOfTarget(name string, m btrfs.Mount) bool {
	if m.Top || m.Used || m.Path == "/" {
		return false
	}
	isFound := len(f.Want) == 0
	return slices.ContainsFunc(f.targets, func(t Target) bool { return t.Disk == m.UUID || (isFound && t.Name == name) })
}

// OnePerFileSystem picks one mount per file system. It prefers, in order, a mount whose device is
// present, an original over its clone, one with btrmesh data, the top-level subvolume, and the
// shortest path.
func OnePerFileSystem(mounts []btrfs.Mount) []btrfs.Mount {
	rank := func(m btrfs.Mount) int { return rankOf(!m.Gone, !m.Duplicate, m.Used, m.Top) }
	mounts = slices.Clone(mounts)
	slices.SortFunc(mounts, func(a, b btrfs.Mount) int {
		return cmp.Or(slices.Compare(a.UUID[:], b.UUID[:]), cmp.Compare(rank(a), rank(b)),
			cmp.Compare(len(a.Path), len(b.Path)), cmp.Compare(a.Path, b.Path))
	})
	return slices.CompactFunc(mounts, func(a, b btrfs.Mount) bool { return a.UUID == b.UUID && !a.UUID.IsZero() })
}

// classify returns the view of a pool, given the mount m at its path.
func (f Facts) classify(at Place, m btrfs.Mount) View {
	v := View{Place: at, UUID: m.UUID, State: control.PoolOpen, There: m}
	var known []btrfs.UUID // file systems referenced under this name
	for _, t := range f.meant {
		if t.Name == at.Name {
			known = append(known, t.ID)
		}
	}
	wrongDisk := len(known) > 0 && !slices.Contains(known, m.UUID)
	if wrongDisk {
		v.UUID = known[0]
	} else if i := slices.IndexFunc(f.before, func(b View) bool { return b.Name == at.Name }); i >= 0 && m.UUID.IsZero() {
		v.UUID = f.before[i].UUID
	}
	v.Mount = f.mountCommand(v)
	path := v.Path
	switch {
	case m.UUID.IsZero():
		return v.unmounted(m.Err)
	case wrongDisk:
		return v.Absent(fmt.Sprintf("another file system is at %s (expected %s, found %s)", v.Path, v.UUID, m.UUID),
			v.mountAgain())
	case errors.Is(m.Err, fs.ErrPermission): // other users could read the replicas
		private := v.Path + "/" + btrfs.DirName
		return v.Failed(m.Err.Error(), hint.Shell("sudo chown root %s && sudo chmod 700 %s", private, private))
	case m.Err != nil:
		return v.Failed(m.Err.Error())
	case !m.Used && isReferenced(m.UUID, f.meant):
		return v.Absent(fmt.Sprintf("a different subvolume is mounted at %s, or %s was deleted there", v.Path,
			btrfs.DirName),
			f.mountWhole(v), adoptCommand(v).Intro("to use the current mount as the pool"))
	case f.isPartOfTarget(at.Name, m):
		return f.partlyMounted(v)
	case m.IsForeign(f.Me) && m.ReadOnly:
		return v.Failed("it was last used by another appliance and is mounted read-only",
			v.ListFromDisk(), hint.Shell("sudo mount -o remount,rw", path).Then(adoptCommand(v)).Intro("to take it over"))
	case m.IsForeign(f.Me): // possibly this appliance under a lost key
		return v.Failed("it was last used by another appliance, so nothing is written to it",
			hint.Shell("sudo mount -a").Then(hint.RestartDaemon).Introf("if the disk that holds %s is not mounted", f.stateDir),
			adoptCommand(v).Intro("if this is a new appliance, or the pool came from another one"),
			step.RecoverFrom(path).Intro("if it is the backup disk of a lost appliance"),
			v.ListFromDisk().Intro("to only read it"))
	case m.ReadOnly:
		v.State = control.PoolReadOnly
		v.Problem = fmt.Sprintf("pool %s is read-only: it can neither receive nor take snapshots", v.Name)
		v.Hints = hint.List{
			hint.Shell("sudo mount -o remount,rw %s", path),
			v.mountAgain().Intro("if that fails because of an earlier error"),
		}
	}
	return v
}

// partlyMounted returns v marked as a backup disk of which only a subvolume is mounted.
func (f Facts) partlyMounted(v View) View {
	v.State = control.PoolAbsent
	v.Problem = fmt.Sprintf("pool %s cannot be used: only a subvolume of its disk is mounted at %s, not the top level", v.Name, v.Path)
	v.Mount = mountTop(v.UUID, v.Path)
	v.Hints = hint.List{v.RemountTop()}
	if slices.Contains(f.Fstab, v.Path) {
		v.Hints = append(v.Hints, hint.Say("for later mounts, give it subvolid=5 instead of subvol= in /etc/fstab"))
	}
	v.Hints = append(v.Hints, adoptCommand(v).Intro("to start new copies in that subvolume instead"))
	return v
}

// missing returns the view of a pool that tasks or grants refer to but that is not mounted.
func (f Facts) missing(name string, id btrfs.UUID) View {
	v := View{Name: name, UUID: id}
	for _, b := range f.before {
		if b.UUID == id {
			v.Path = b.Path
		}
	}
	v.Mount = f.mountCommand(v)
	return v.Absent("its file system, "+id.String()+", was not found", v.Mount, v.degraded())
}

// namesakes returns the pools whose disks have the given label, and that no task or grant refers to.
func namesakes(label string, views []View, meant []Meant) []View {
	return seq.Filter(views, func(v View) bool {
		return v.State != LeftOut && !v.There.UUID.IsZero() && v.There.Label == label && !isReferenced(v.UUID, meant)
	})
}

// unmounted returns v with a description of what occupies the pool's path instead.
func (v View) unmounted(err error) View {
	plain, foreign := (*btrfs.UnmountedError)(nil), (*btrfs.ForeignError)(nil)
	switch {
	case errors.As(err, &plain):
		v = v.Absent(fmt.Sprintf("%s is a directory of the file system at %s", v.Path, plain.On), v.Mount)
		if !v.UUID.IsZero() {
			v.Hints = append(v.Hints, v.degraded())
		}
		if plain.Type == "btrfs" {
			v.Hints = append(v.Hints, hint.Say("to use the file system at %s, give that path for pool %s in the configuration", plain.On, v.Name))
		}
		return v
	case errors.As(err, &foreign):
		return v.Absent(fmt.Sprintf("%s is mounted at %s, not btrfs", foreign.Type, v.Path), v.mountAgain())
	case errors.Is(err, fs.ErrNotExist):
		return v.Absent("there is no directory "+v.Path, hint.Shell("sudo mkdir -p", v.Path).Then(v.Mount))
	}
	return v.Failed(err.Error())
}

// Absent returns v marked as not mounted, with the given reason and hints.
func (v View) Absent(why string, hints ...hint.Hint) View {
	v.State, v.Problem, v.Hints = control.PoolAbsent, fmt.Sprintf("pool %s is not mounted: %s", v.Name, why), hints
	return v
}

// KernelLog is the fallback hint: a command that shows the kernel's btrfs messages.
var KernelLog = hint.Shell("sudo dmesg | grep BTRFS")

// Failed returns v marked as unusable, with the given reason. The hints default to KernelLog.
func (v View) Failed(why string, hints ...hint.Hint) View {
	if len(hints) == 0 {
		hints = hint.List{KernelLog}
	}
	v.State, v.Problem, v.Hints = control.PoolFailed, fmt.Sprintf("pool %s cannot be used: %s", v.Name, why), hints
	return v
}

// IsOpen reports whether the pool is usable.
func (v View) IsOpen() bool { return v.State == control.PoolOpen }

// IsReadOnly reports whether the pool is mounted read-only.
func (v View) IsReadOnly() bool { return v.State == control.PoolReadOnly }

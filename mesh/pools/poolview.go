package pools

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
)

// View is where a pool stands, and what helps if it cannot be used.
type View struct {
	Place
	UUID    btrfs.UUID // zero as long as it is not known
	State   control.PoolState
	Problem string   // a sentence: why the pool is not open; "" when it is
	Hints   []string // that mend it
	Mount   string   // the command that mounts it

	There btrfs.Mount // what is mounted at Path, be it another disk
}

// Usable tells whether the pool can be opened, to be written to if write is set.
func (v View) Usable(write bool) bool {
	return v.State == control.PoolOpen || v.State == control.PoolReadOnly && !write
}

// Obstacle is why nothing can be sent from the pool before something is mounted or
// remounted, "" if there is no such reason. Another one may pass by itself: the run
// that is tried tells.
func (v View) Obstacle() string {
	if v.State == control.PoolAbsent || v.State == control.PoolReadOnly {
		return v.Problem
	}
	return ""
}

// Error says that a pool cannot be used, and why.
type Error struct{ View }

func (e *Error) Error() string { return e.Problem }

// As makes it the error that an operator reads, see errors.As.
func (e *Error) As(target any) bool {
	told, ok := target.(**control.Error)
	if ok {
		*told = fail.PoolAbsent(e.Problem, e.Hints)
	}
	return ok
}

// LeftOut is the state of a mounted btrfs that is no pool, and has no name.
const LeftOut control.PoolState = "left out"

// Meant is a file system that tasks or grants are about, and their name for it.
type Meant struct {
	Name string
	ID   btrfs.UUID
}

func isMeant(id btrfs.UUID, meant []Meant) bool {
	return slices.ContainsFunc(meant, func(t Meant) bool { return t.ID == id })
}

// Facts is all that decides which pools there are.
type Facts struct {
	Me       string        // ID of this appliance
	stateDir string        // where its key is
	Want     []Place       // as configured; empty: the mounted file systems with a label are the pools
	Mounts   []btrfs.Mount // one for each of want; or else all of btrfs
	meant    []Meant
	before   []View   // as decided last
	Fstab    []string // where the system itself knows what to mount
}

// Decide says which pools there are, and where each stands. It comes before
// anything is opened to be written to: a disk that may be another one than tasks and
// grants are about, another appliance's, or only a part of a pool, is left alone.
func Decide(f Facts) []View {
	list := make([]View, 0, len(f.Mounts))
	for i, at := range f.Want {
		v := f.judge(at, f.Mounts[i])
		if twin := slices.IndexFunc(list, func(w View) bool { return w.There.UUID == v.There.UUID && !v.There.UUID.IsZero() }); twin >= 0 {
			v.UUID = btrfs.UUID{} // tasks and grants find the other one
			v = v.Failed("it is the same file system as pool "+list[twin].Name, "in the configuration or by --pool, name it once")
		}
		list = append(list, v)
	}
	if len(f.Want) == 0 {
		list = f.discover()
	}
	slices.SortFunc(list, func(a, b View) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Path, b.Path)) })
	return list
}

// discover finds the pools where none is configured.
func (f Facts) discover() []View {
	var list []View
	for _, m := range OnePerFileSystem(f.Mounts) {
		v := View{Place: Place{Path: m.Path}, State: LeftOut, There: m}
		name, meant := f.name(m)
		switch {
		case m.UUID.IsZero():
			v.Problem = control.Plain(m.Err.Error())
		case name == "":
			v.Problem = shell.Command("the btrfs at %s is no pool, for it has no label; to make it one: sudo btrfs filesystem label %s NAME", m.Path, m.Path)
		case !m.Top && !m.Used && !meant && m.Path != "/":
			v.Problem = fmt.Sprintf("%s is no pool, for only a part of the btrfs %s is mounted there, such as a share; to make it one: %s", m.Path, name, mountTop(m.UUID, "DIRECTORY"))
		default:
			v = f.judge(Place{Name: name, Path: m.Path}, m)
		}
		list = append(list, v)
	}
	for _, t := range f.meant {
		if !slices.ContainsFunc(list, func(v View) bool { return v.UUID == t.ID }) {
			name, _ := f.name(btrfs.Mount{UUID: t.ID})
			list = append(list, f.nowhere(name, t.ID))
		}
	}
	return list
}

// OnePerFileSystem takes, of several mounts of a file system, one whose device is there,
// then one that btrmesh keeps something in, then that of the top, then that of the
// shortest path.
func OnePerFileSystem(mounts []btrfs.Mount) []btrfs.Mount {
	rank := func(m btrfs.Mount) (rank int) {
		for i, good := range []bool{m.Top, m.Used, !m.Gone} {
			if good {
				rank -= 1 << i
			}
		}
		return rank
	}
	mounts = slices.Clone(mounts)
	slices.SortFunc(mounts, func(a, b btrfs.Mount) int {
		return cmp.Or(slices.Compare(a.UUID[:], b.UUID[:]), cmp.Compare(rank(a), rank(b)), cmp.Compare(len(a.Path), len(b.Path)), cmp.Compare(a.Path, b.Path))
	})
	return slices.CompactFunc(mounts, func(a, b btrfs.Mount) bool { return a.UUID == b.UUID && !a.UUID.IsZero() })
}

// name is what tasks and grants call a file system, if they mean it, mounted or not; of
// any other it is the label. Where another one has a claim to the same name, the first
// part of the UUID is added. So the order of mounting changes no name.
func (f Facts) name(m btrfs.Mount) (name string, meant bool) {
	name = m.Label
	for _, t := range f.meant {
		if t.ID == m.UUID {
			name, meant = t.Name, true
		}
	}
	taken := slices.ContainsFunc(f.meant, func(t Meant) bool { return t.ID != m.UUID && t.Name == name })
	if !meant && !taken {
		taken = slices.ContainsFunc(f.Mounts, func(o btrfs.Mount) bool { return o.UUID != m.UUID && o.Label == name })
	}
	if name != "" && taken {
		name += "-" + m.UUID.String()[:8]
	}
	return name, meant
}

// judge says where the pool of that name stands if m is what is mounted at its place.
func (f Facts) judge(at Place, m btrfs.Mount) View {
	v := View{Place: at, UUID: m.UUID, State: control.PoolOpen, There: m}
	var known []btrfs.UUID // by that name
	for _, t := range f.meant {
		if t.Name == at.Name {
			known = append(known, t.ID)
		}
	}
	stranger := len(known) > 0 && !slices.Contains(known, m.UUID)
	if stranger {
		v.UUID = known[0]
	} else if i := slices.IndexFunc(f.before, func(b View) bool { return b.Name == at.Name }); i >= 0 && m.UUID.IsZero() {
		v.UUID = f.before[i].UUID
	}
	v.Mount = f.mountCommand(v)
	path := v.Path
	switch {
	case m.UUID.IsZero():
		return v.unmounted(m.Err)
	case stranger:
		return v.Absent(fmt.Sprintf("another file system is at %s (its file system is %s, the one there is %s)", v.Path, v.UUID, m.UUID),
			shell.Command("sudo umount %s && ", path)+v.Mount, "if the disk that is there takes its place: "+adoptCommand(v))
	case errors.Is(m.Err, fs.ErrPermission): // others may read what replicas hold
		private := v.Path + "/" + btrfs.DirName
		return v.Failed(m.Err.Error(), shell.Command("sudo chown root %s && sudo chmod 700 %s", private, private))
	case m.Err != nil:
		return v.Failed(m.Err.Error())
	case !m.Used && isMeant(m.UUID, f.meant):
		return v.Absent(fmt.Sprintf("only another part of its file system is mounted, at %s, or %s was deleted there", v.Path, btrfs.DirName),
			f.mountWhole(v), "if what is there is to be the pool from now on: "+adoptCommand(v))
	case m.Owner != "" && m.Owner != f.Me: // perhaps this one, before it lost its key
		return v.Failed("it was last used by another appliance, so nothing is written to it",
			shell.Command("if the disk that holds %s is not mounted: sudo mount -a && sudo systemctl restart btrmesh", f.stateDir),
			"if this is a new appliance, or the pool came from another one: "+adoptCommand(v))
	case m.ReadOnly:
		v.State, v.Problem = control.PoolReadOnly, fmt.Sprintf("pool %s is read-only: it can neither receive nor take snapshots", v.Name)
		v.Hints = []string{shell.Command("sudo mount -o remount,rw %s", path), shell.Command("if that is refused, an error came before: sudo umount %s && ", path) + v.Mount}
	}
	return v
}

// nowhere is a pool that tasks or grants are about, and that is mounted nowhere.
func (f Facts) nowhere(name string, id btrfs.UUID) View {
	v := View{Place: Place{Name: name}, UUID: id}
	for _, b := range f.before {
		if b.UUID == id {
			v.Path = b.Path
		}
	}
	v.Mount = f.mountCommand(v)
	return v.Absent("its file system, "+id.String()+", is nowhere here", v.Mount, v.degraded(),
		"if another disk is to take its place, mount it with the label "+control.Quote(name)+", then: "+adoptCommand(v))
}

// unmounted says what is in place of the pool.
func (v View) unmounted(err error) View {
	plain, foreign := (*btrfs.UnmountedError)(nil), (*btrfs.ForeignError)(nil)
	switch {
	case errors.As(err, &plain):
		v = v.Absent(fmt.Sprintf("%s is a directory of the file system at %s", v.Path, plain.On), v.Mount)
		if !v.UUID.IsZero() {
			v.Hints = append(v.Hints, v.degraded())
		}
		if plain.Type == "btrfs" {
			v.Hints = append(v.Hints, shell.Command("if the file system at %s is meant, start the daemon with --pool %s=%s", plain.On, v.Name, plain.On))
		}
		return v
	case errors.As(err, &foreign):
		return v.Absent(fmt.Sprintf("%s is mounted at %s, not btrfs", foreign.Type, v.Path), shell.Command("sudo umount %s && ", v.Path)+v.Mount)
	case errors.Is(err, fs.ErrNotExist):
		return v.Absent("there is no directory "+v.Path, shell.Command("sudo mkdir -p %s && ", v.Path)+v.Mount)
	}
	return v.Failed(err.Error())
}

func (v View) Absent(why string, hints ...string) View {
	v.State, v.Problem, v.Hints = control.PoolAbsent, fmt.Sprintf("pool %s is not mounted: %s", v.Name, why), hints
	return v
}

// KernelLog tells more of an error that has no other cure.
const KernelLog = "sudo dmesg | grep BTRFS"

func (v View) Failed(why string, hints ...string) View {
	if len(hints) == 0 {
		hints = []string{KernelLog}
	}
	v.State, v.Problem, v.Hints = control.PoolFailed, fmt.Sprintf("pool %s cannot be used: %s", v.Name, why), hints
	return v
}

// degraded mounts a pool of several disks without one of them.
func (v View) degraded() string {
	return "if that fails as a disk of it is lost: " + strings.Replace(v.Mount, "mount ", "mount -o degraded ", 1)
}

func adoptCommand(v View) string { return shell.Command("sudo btrmesh pool adopt %s", v.Name) }

// mountCommand mounts the pool as the system would at boot, if it knows how.
func (f Facts) mountCommand(v View) string {
	device, path := "DEVICE", "DIRECTORY"
	if v.Path != "" {
		path = v.Path
	}
	if !v.UUID.IsZero() {
		device = "UUID=" + v.UUID.String()
	}
	if slices.Contains(f.Fstab, v.Path) {
		return shell.Command("sudo mount %s", path)
	}
	return shell.Command("sudo mount %s %s", device, path)
}

// mountWhole mounts what there is besides the part of a pool that is mounted.
func (f Facts) mountWhole(v View) string {
	path, before := v.Path, "mount what was mounted before, such as the top: "
	switch {
	case len(f.Want) == 0:
		return before + mountTop(v.UUID, "DIRECTORY")
	case slices.Contains(f.Fstab, v.Path):
		return shell.Command("sudo umount %s && ", path) + v.Mount
	}
	return before + shell.Command("sudo umount %s && ", path) + mountTop(v.UUID, path)
}

func mountTop(id btrfs.UUID, path string) string {
	return shell.Command("sudo mount -o subvolid=5 UUID=%s %s", id.String(), path)
}

// Package pools says which btrfs file systems an appliance uses, where each of them
// stands, and opens them for as long as somebody uses them.
//
//	mounts, tasks and grants → Decide → View: open, read-only, absent or failed
//	                                      │ Use, Look
//	                                      ▼
//	                                     Pool
package pools

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
)

// Place names a pool by the place where it is mounted.
type Place struct{ Name, Path string }

// Set is the set of pools this appliance uses; decidePools says which they are.
// Safe for concurrent use.
type Set struct {
	Log   *slog.Logger
	Want  []Place // as configured
	See   func([]Place) ([]btrfs.Mount, error)
	Open  func(Place) (*Pool, error)
	Watch func(ctx context.Context, changed func()) error // what is mounted where
	Meant func() []Meant                                  // by the tasks and grants here
	Ready func(context.Context, *Pool)                    // called with a pool that was mounted, before it is used
	Moved func()                                          // called when a pool came or went

	Me       string // ID of this appliance
	StateDir string // where its key is

	indexes indexes

	mu      sync.Mutex
	looks   uint64 // begun
	decided uint64 // which look views are from
	views   []View
	lives   map[btrfs.UUID]*life
}

func New(want []Place, log *slog.Logger) *Set {
	set := &Set{
		Log: log, Want: want, See: seeMounts, Watch: btrfs.WatchMounts,
		Meant: func() []Meant { return nil }, Ready: func(context.Context, *Pool) {}, Moved: func() {},
		lives: map[btrfs.UUID]*life{},
	}
	set.Open = func(at Place) (*Pool, error) { return openPool(at, &set.indexes, log) }
	return set
}

// seeMounts looks at the paths of want; without any, at every btrfs.
func seeMounts(want []Place) ([]btrfs.Mount, error) {
	if len(want) == 0 {
		return btrfs.Mounts()
	}
	var mounts []btrfs.Mount
	for _, at := range want {
		mounts = append(mounts, btrfs.MountAt(at.Path))
	}
	return mounts, nil
}

func openPool(at Place, known *indexes, log *slog.Logger) (*Pool, error) {
	p, err := btrfs.OpenMounted(at.Path)
	if err != nil {
		return nil, err
	}
	target := receive.NewTarget(p, log)
	index := known.of(p)
	p.UseIndex(&index.pool)
	target.UseIndex(&index.replicas)
	return &Pool{
		Name: at.Name, Path: p.Path(), UUID: p.UUID(), Opened: p,
		Shares: p, Snapshots: p, Source: p, Replicas: target, Checkpoints: target,
	}, nil
}

// Decide finds out anew where every pool stands. Of two looks at one time, what the
// later one saw counts.
func (p *Set) Decide() {
	p.mu.Lock()
	p.looks++
	turn, before := p.looks, p.views
	p.mu.Unlock()
	mounts, err := p.See(p.Want)
	if err != nil {
		p.Log.Error("mounts not listed", "err", err)
		return
	}
	now := Decide(Facts{
		Me: p.Me, stateDir: p.StateDir, Want: p.Want, Mounts: mounts, meant: p.Meant(), before: before, Fstab: Fstab(),
	})
	p.mu.Lock()
	newest := turn > p.decided
	if newest {
		before, p.views, p.decided = p.views, now, turn
	}
	p.mu.Unlock()
	if newest {
		p.indexes.retain(now)
		p.tell(before, now)
	}
}

// tell says which pools stand otherwise than before.
func (p *Set) tell(before, now []View) {
	changed := len(before) != len(now)
	for _, v := range now {
		if v.State == LeftOut || slices.ContainsFunc(before, func(b View) bool { return b.Place == v.Place && b.State == v.State && b.Problem == v.Problem }) {
			continue
		}
		changed = true
		if v.State == control.PoolOpen {
			event.PoolMounted(v.Name, v.Path).Publish(p.Log)
		} else {
			event.PoolGone(v.Name, v.Path, string(v.State), v.Problem, v.Hints).Publish(p.Log)
		}
	}
	if changed {
		p.Moved()
	}
}

// Fstab lists where the system itself knows what to mount.
func Fstab() (paths []string) {
	table, _ := os.ReadFile("/etc/fstab") // without one, the system mounts otherwise
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); len(f) > 1 && f[0][0] != '#' {
			paths = append(paths, f[1])
		}
	}
	return paths
}

// Scan looks at the pools, tells who uses one that was unmounted, and puts in order
// those of this appliance that came back.
func (p *Set) Scan(ctx context.Context) {
	p.Decide()
	for _, v := range p.List() {
		p.release(v)
		if v.State != control.PoolOpen || v.There.Owner != p.Me {
			continue // nothing is written to a pool before a task or a grant is about it
		}
		if _, leave, err := p.Use(ctx, v, func(error) {}); err == nil {
			leave()
		}
	}
}

// KeepWatched looks at the pools whenever something was mounted or unmounted, until
// ctx is done.
func (p *Set) KeepWatched(ctx context.Context) error {
	return p.Watch(ctx, func() { p.Scan(ctx) })
}

// List says of every pool that this appliance uses, or should, where it stands,
// by name. No disk is touched.
func (p *Set) List() []View {
	return slices.DeleteFunc(slices.Clone(p.Last()), func(v View) bool { return v.State == LeftOut })
}

// Last is what was decided last, which nobody changes.
func (p *Set) Last() []View {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.views
}

// Named says where the pool of that name stands; false if there is none.
func (p *Set) Named(name string) (View, bool) {
	list := p.List()
	i := slices.IndexFunc(list, func(v View) bool { return v.Name == name })
	if i < 0 {
		return View{}, false
	}
	return list[i], true
}

// Of says where the pool of a task stands. It may be called otherwise by now; the name
// counts only for one whose file system is not known.
func (p *Set) Of(id btrfs.UUID, name string) View {
	list := p.Last()
	i := slices.IndexFunc(list, func(v View) bool {
		return v.State != LeftOut && v.UUID == id && (v.Name == name || !id.IsZero())
	})
	if i < 0 {
		return View{Place: Place{Name: name}, UUID: id}.Absent("its file system, "+id.String()+", is none of the pools here", "btrmesh pool list")
	}
	return list[i]
}

// All opens the pools that can be used, by name, each for its turn of the loop.
// For the others, list has the reason.
func (p *Set) All(ctx context.Context) iter.Seq2[string, *Pool] {
	return func(yield func(string, *Pool) bool) {
		for _, v := range p.List() {
			pool, leave, err := p.Look(ctx, v)
			if err != nil {
				continue
			}
			more := yield(v.Name, pool)
			leave()
			if !more {
				return
			}
		}
	}
}

// Instead finds the disk that can be used as a pool: the one at its place, or else the
// only one with its name as a label that nobody uses under another name.
func (p *Set) Instead(v View) (btrfs.Mount, bool) {
	if !v.There.UUID.IsZero() {
		return v.There, true
	}
	meant := p.Meant()
	list := slices.DeleteFunc(p.List(), func(o View) bool {
		return o.There.UUID.IsZero() || o.There.Label != v.Name || isMeant(o.UUID, meant)
	})
	if len(list) != 1 {
		return btrfs.Mount{}, false
	}
	return list[0].There, true
}

// TakeOver makes this appliance the one that uses the file system at a place.
func (p *Set) TakeOver(at Place) error {
	pool, err := p.Open(at)
	if err != nil {
		return err
	}
	return errors.Join(pool.Claim(p.Me), pool.Close())
}

// Names lists the pools with their free space, for who named one that is not
// here.
func (p *Set) Names(ctx context.Context) []string {
	var list []string
	for _, pool := range p.All(ctx) {
		text := pool.Name
		if space, err := pool.Space(); err == nil {
			text = fmt.Sprintf("%s, %s free", pool.Name, control.Size(space.Free))
		}
		list = append(list, text)
	}
	return list
}

// Unreadable says that something in a pool cannot be read. Of many faults the first
// few are told.
func Unreadable(pool string, err error) string {
	return control.Plain(fmt.Sprintf("pool %s cannot be read: %.300s", pool, err))
}

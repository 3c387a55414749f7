// Package pools discovers the btrfs file systems that an appliance uses, tracks their state, and
// keeps them open while they are in use.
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
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/spelling"
	"btrmesh/internal/stall"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
)

// Place is the name and mount point of a pool.
type Place struct{ Name, Path string }

// Set holds the pools of this appliance, as determined by [Decide]. It is safe for concurrent use.
type Set struct {
	Log   *slog.Logger
	Want  []Place // as configured
	See   func([]Place) ([]btrfs.Mount, error)
	Open  func(Place) (*Pool, error)
	Watch func(ctx context.Context, changed func()) error // watches the mount table
	Fstab func() []string                                 // lists the mount points in /etc/fstab
	Disks func() ([]btrfs.FileSystem, error)              // lists the mounted file systems of all types
	Meant func() []Meant                                  // lists the pools that tasks and grants refer to
	Ready func(context.Context, *Pool)                    // called with a pool that was mounted, before it is used
	Moved func()                                          // called when a pool appears or disappears

	Targets   func() []Target // lists the local pools that tasks send to
	Forgotten func() []string // lists the pools that are left out while they are unplugged; may be nil
	// Advise returns all hints for a pool whose disk is not mounted. instead is the disk that can take its place, or zero.
	// Advise may be nil.
	Advise func(missing, instead View) hint.List

	Me       string // ID of this appliance
	StateDir string // directory of the appliance's key
	Vaults   Vaults // may be nil

	Mounts *stall.Mounts // notices file systems that hang, including those of vaults

	indexes    indexes
	onRockstor bool

	mu      sync.Mutex
	scans   uint64 // number of Decide calls started
	decided uint64 // number of the call that produced views
	views   []View
	usages  map[btrfs.UUID]*poolUsage
}

// New returns a Set for the configured pools. If want is empty, the Set discovers pools from the
// mounts.
func New(want []Place, log *slog.Logger) *Set {
	set := &Set{
		Log: log, Want: want, Mounts: stall.NewMounts(btrfs.AwaitResponse), Watch: btrfs.WatchMounts, Fstab: Fstab, Disks: btrfs.MountedFileSystems,
		Meant: func() []Meant { return nil }, Ready: func(context.Context, *Pool) {}, Moved: func() {},
		Targets: func() []Target { return nil }, usages: map[btrfs.UUID]*poolUsage{},
	}
	set.See = set.listMounts
	set.onRockstor = rockstor.IsInstalled()
	set.Open = func(at Place) (*Pool, error) { return openPool(at, set.onRockstor, &set.indexes, log) }
	return set
}

func openPool(at Place, onRockstor bool, known *indexes, log *slog.Logger) (*Pool, error) {
	p, err := btrfs.OpenMounted(at.Path)
	if err != nil {
		return nil, err
	}
	if onRockstor {
		p.UseRockstorNames()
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

// Decide refreshes the state of every pool. Among concurrent calls, the last to start wins.
func (p *Set) Decide() {
	p.mu.Lock()
	p.scans++
	turn, before := p.scans, p.views
	p.mu.Unlock()
	meant := p.Meant() // first, because a pool is claimed before anything refers to it
	targets := p.Targets()
	mounts, err := p.See(p.Want)
	if err != nil {
		p.Log.Error("mounts not listed", "err", err)
		return
	}
	now := Decide(Facts{
		Me: p.Me, stateDir: p.StateDir, Want: p.Want, Mounts: mounts, meant: meant, targets: targets, before: before, Fstab: p.Fstab(),
	})
	if p.Forgotten != nil {
		forgotten := p.Forgotten()
		now = slices.DeleteFunc(now, func(v View) bool { return v.IsUnplugged() && slices.Contains(forgotten, v.Name) })
	}
	p.markSilent(now)
	p.advise(now, meant)
	p.mu.Lock()
	newest := turn > p.decided
	if newest {
		before, p.views, p.decided = p.views, now, turn
	}
	p.mu.Unlock()
	if newest {
		p.indexes.retain(now)
		p.publishChanges(before, now)
	}
}

// publishChanges publishes an event for each pool whose state changed.
func (p *Set) publishChanges(before, now []View) {
	changed := len(before) != len(now)
	for _, v := range now {
		unchanged := func(b View) bool { return b.Place == v.Place && b.State == v.State && b.Problem == v.Problem }
		if v.State == LeftOut || slices.ContainsFunc(before, unchanged) {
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

// Fstab returns the mount points listed in /etc/fstab.
func Fstab() (paths []string) {
	table, _ := os.ReadFile("/etc/fstab") // the file is optional
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); len(f) > 1 && f[0][0] != '#' {
			paths = append(paths, f[1])
		}
	}
	return paths
}

// Scan refreshes the pools, cancels the users of unmounted pools, and cleans up remounted pools
// that this appliance owns.
func (p *Set) Scan(ctx context.Context) {
	p.Decide()
	if p.Vaults != nil {
		p.Vaults.Remounted()
	}
	for _, v := range p.List() {
		p.release(v)
		needsPreparing := v.There.Owner == p.Me || (p.onRockstor && isBackupDisk(v))
		if v.State != control.PoolOpen || !needsPreparing {
			continue // never write to a pool before a task or grant refers to it
		}
		if _, leave, err := p.Use(stall.Hurry(ctx), v, func(error) {}); err == nil {
			leave()
		}
	}
}

// List returns the views of all pools, including unavailable ones, sorted by name. It does no I/O.
func (p *Set) List() []View {
	return slices.DeleteFunc(slices.Clone(p.Last()), func(v View) bool { return v.State == LeftOut })
}

// Last returns the result of the latest Decide. The caller must not modify it.
func (p *Set) Last() []View {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.views
}

// Named returns the view of the named pool and whether it exists.
func (p *Set) Named(name string) (View, bool) {
	list := p.List()
	i := slices.IndexFunc(list, func(v View) bool { return spelling.Equal(v.Name, name) })
	if i < 0 {
		return View{}, false
	}
	return list[i], true
}

// Of returns the view of a task's pool. Pools can be renamed, so it matches on name only if id is
// zero. A vault is found by its name.
func (p *Set) Of(id btrfs.UUID, name string) View {
	if model.IsVault(name) {
		return p.vault(name)
	}
	list := p.Last()
	i := slices.IndexFunc(list, func(v View) bool {
		return v.State != LeftOut && v.UUID == id && (v.Name == name || !id.IsZero())
	})
	if i < 0 {
		v := View{Name: name, UUID: id}
		return v.Absent("its disk is not mounted; plug it in and mount it", hint.PoolList)
	}
	return list[i]
}

// Displaced reports whether tasks that expect the file system id find the open pool v under its name instead. It returns
// the view of the expected one.
func (p *Set) Displaced(id btrfs.UUID, v View) (View, bool) {
	expected := p.Of(id, v.Name)
	if !v.IsOpen() || id.IsZero() || !expected.IsUnplugged() {
		return View{}, false
	}
	adopt := step.Adopt(v.Name).AsLastResort().Remark("uses that disk instead")
	return expected.Absent("the disk at "+v.Path+" has its name, but is another one", adopt), true
}

// All iterates over the usable pools in name order. Each pool is open only during its iteration.
// List reports why the others are unusable.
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

// Instead finds a replacement file system for v: the one mounted at its path, or else the only one
// that is labelled with its name and not used by a task or grant.
func (p *Set) Instead(v View) (btrfs.Mount, bool) {
	if !v.There.UUID.IsZero() {
		return v.There, true
	}
	list := namesakes(v.Name, p.Last(), p.Meant())
	if len(list) != 1 {
		return btrfs.Mount{}, false
	}
	return list[0].There, true
}

// ReplacedBy returns the missing pool for which Instead finds a disk. Such a disk was found under a name of its own, and
// remains a replacement only while no task or grant refers to it.
func (p *Set) ReplacedBy(disk btrfs.UUID) (View, bool) {
	if len(p.Want) > 0 {
		return View{}, false
	}
	for _, v := range p.List() {
		if !v.IsUnplugged() {
			continue
		}
		if instead, found := p.Instead(v); found && instead.UUID == disk {
			return v, true
		}
	}
	return View{}, false
}

// TakeOver makes this appliance the owner of the file system at the given place.
func (p *Set) TakeOver(at Place) error {
	pool, err := p.Open(at)
	if err != nil {
		return err
	}
	return errors.Join(pool.Claim(p.Me), pool.Close())
}

// Names lists the pools with their free space, as a hint after an unknown pool name.
func (p *Set) Names(ctx context.Context) []string {
	var list []string
	for _, pool := range p.All(ctx) {
		text := pool.Name
		if space, err := pool.Space(); err == nil {
			text = fmt.Sprintf("%s, %s free", pool.Name, quantity.Size(space.Free))
		}
		list = append(list, text)
	}
	return list
}

// Unreadable formats a read error in a pool, truncating long error texts.
func Unreadable(pool string, err error) string {
	return shell.Plain(fmt.Sprintf("pool %s cannot be read: %.300s", pool, err))
}

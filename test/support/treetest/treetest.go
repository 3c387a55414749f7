// Package treetest builds the reports of two appliances for table tests of the code that reads a tree of shares.
package treetest

import (
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// The appliances.
var A, B = certs.ID{'a'}, certs.ID{'b'}

// Now is the time of all reports.
var Now = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)

// NameOf returns "nas-a" or "nas-b".
func NameOf(id certs.ID) string { return "nas-" + string(id[:1]) }

func other(id certs.ID) certs.ID {
	if id == A {
		return B
	}
	return A
}

// Pair is two appliances that copy into each other's pool "tank". Its methods take shares as [POOL:]NAME.
type Pair struct {
	Lost certs.ID // has left the mesh

	tasks  []*inventory.Task
	copies []*inventory.Copy
}

// New returns a pair in which A sends docs, photos and photos/raw, and B sends music.
func New() *Pair {
	p := &Pair{}
	p.Send(A, "docs", "photos", "photos/raw")
	p.Send(B, "music")
	return p
}

// Pool returns the UUID of a pool.
func Pool(on certs.ID, name string) btrfs.UUID { return btrfs.UUID{on[0], name[0]} }

func split(share string) (pool, name string) {
	if pool, name, hasPool := strings.Cut(share, ":"); hasPool {
		return pool, name
	}
	return "tank", share
}

func subvolume(on certs.ID, share string) (id btrfs.UUID) {
	copy(id[:], string(on[:1])+share)
	return id
}

// Send adds shares, each with a task and a current copy.
func (p *Pair) Send(from certs.ID, list ...string) {
	for _, share := range list {
		pool, name := split(share)
		id := subvolume(from, share)
		t := &inventory.Task{
			Name: share + "-task", Kind: lifecycle.Replicate, Phase: task.Active, Settings: task.Settings{EverySeconds: 300},
			Share: inventory.ShareID{Appliance: from, Subvolume: id}, ID: id, Role: shares.Live,
			ShareName: name, Pool: Pool(from, pool), PoolName: pool, Target: other(from), TargetPool: "tank", Key: inventory.ReplicaKey(share),
		}
		p.tasks = append(p.tasks, t)
		p.copies = append(p.copies, &inventory.Copy{
			ID: inventory.ReplicaID{Source: from, Holder: t.Target, Pool: Pool(t.Target, "tank"), Key: t.Key}, PoolName: "tank",
			Address: share + "@" + NameOf(from), State: inventory.Intact, Share: id, ShareID: id, ListsParts: true, AsOf: Now, ObservedAt: Now,
		})
	}
}

// Task returns the task of a share, for the test to change.
func (p *Pair) Task(on certs.ID, share string) *inventory.Task {
	return p.tasks[slices.IndexFunc(p.tasks, func(t *inventory.Task) bool { return t.Share.Subvolume == subvolume(on, share) })]
}

// Copy returns the copy of a share, for the test to change.
func (p *Pair) Copy(from certs.ID, share string) *inventory.Copy {
	return p.copies[slices.IndexFunc(p.copies, func(c *inventory.Copy) bool { return c.Share == subvolume(from, share) })]
}

// Promote makes the copies of some shares of A live on B, without tasks.
func (p *Pair) Promote(list ...string) {
	for _, share := range list {
		c := p.Copy(A, share)
		c.State = inventory.Promoted
		c.Promotion = inventory.Promotion{Subvolume: subvolume(B, share), Name: share, Snapshot: btrfs.UUID{1}}
	}
}

// FailOver is like Promote, but B sends the shares back, and A has noticed.
func (p *Pair) FailOver(list ...string) {
	p.Promote(list...)
	p.Send(B, list...)
	p.SetRole(A, shares.Superseded, list...)
	for _, share := range list {
		back := p.Task(B, share)
		back.ID = subvolume(A, share)
		back.StandIn = true
		p.Copy(B, share).ShareID = back.ID
	}
}

// SetRole gives shares a role, and their tasks the phase that goes with it.
func (p *Pair) SetRole(on certs.ID, role state.Role, list ...string) {
	phases := map[state.Role]task.Phase{
		shares.Live: task.Active, shares.HandingOver: task.HandingOver, shares.HandedOver: task.HandedOver,
		shares.Superseded: task.Retired, shares.Copy: task.Disabled,
	}
	for _, share := range list {
		p.Task(on, share).Role = role
		p.Task(on, share).Phase = phases[role]
	}
}

// LoseDisk deletes the shares and copies on an appliance.
func (p *Pair) LoseDisk(on certs.ID) {
	for _, t := range p.tasks {
		if t.Share.Appliance == on {
			t.Drift = inventory.Deleted
			t.Absence.Cause = inventory.Lost
		}
	}
	p.copies = slices.DeleteFunc(p.copies, func(c *inventory.Copy) bool { return c.ID.Holder == on })
}

// Tree returns the present state.
func (p *Pair) Tree() *sharetree.Tree {
	var members []inventory.Member
	for _, id := range []certs.ID{A, B} {
		report := inventory.Report{At: Now, Pools: []inventory.Pool{{Name: "tank", Complete: true}}}
		for _, t := range seq.Filter(p.tasks, func(t *inventory.Task) bool { return t.Share.Appliance == id }) {
			report.Tasks = append(report.Tasks, *t)
		}
		for _, c := range seq.Filter(p.copies, func(c *inventory.Copy) bool { return c.ID.Holder == id }) {
			report.Copies = append(report.Copies, *c)
		}
		if id != p.Lost {
			members = append(members, inventory.Member{ID: id, Online: true, Report: report})
		}
	}
	return sharetree.Of(inventory.Of(members...))
}

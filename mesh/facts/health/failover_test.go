package health

import (
	"cmp"
	"maps"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// side is one appliance in a failover of photos.
type side struct {
	role   state.Role // empty if it has never had the share
	exists bool       // its subvolume
	lost   bool       // it was removed from the mesh

	hasReplica, promoted bool // of the other side's subvolume
}

func (s side) isWritable() bool {
	return s.exists && !s.lost && (s.role == shares.Live || s.role == shares.Superseded)
}

func (s side) isLive() bool { return s.isWritable() && s.role == shares.Live }

func (s *side) step(event shares.Event) { s.role = shares.Step(state.Share{Role: s.role}, event).Role }

// pair is the home and the stand-in.
type pair [2]side

var (
	appliances = [2]certs.ID{nasA, nasB}
	subvolumes = [2]btrfs.UUID{photos, {9}}
)

func (p pair) task(i int) inventory.Task {
	phase := map[state.Role]task.Phase{
		shares.Live: task.Active, shares.TakingBack: task.Active, shares.HandingOver: task.HandingOver, shares.HandedOver: task.HandedOver,
		shares.Superseded: task.Retired, shares.Copy: task.Disabled, shares.Deleted: task.Disabled,
	}[p[i].role]
	t := inventory.Task{
		Kind: lifecycle.Replicate, Phase: phase, Role: p[i].role, ID: photos, StandIn: i == 1, ShareName: "photos", Key: "photos",
		Share: inventory.ShareID{Appliance: appliances[i], Subvolume: subvolumes[i]}, Target: appliances[1-i], TargetPool: "tank",
	}
	if !p[i].exists {
		t.Drift = inventory.Deleted
	}
	return t
}

func (p pair) inventory() *inventory.Inventory {
	var members []inventory.Member
	for i, s := range p {
		m := inventory.Member{ID: appliances[i], Online: true, At: now, Pools: []inventory.Pool{{Name: "tank", Complete: true}}}
		if s.role != "" {
			m.Tasks = []inventory.Task{p.task(i)}
		}
		replica := inventory.Copy{
			ID:       inventory.ReplicaID{Source: appliances[1-i], Holder: appliances[i], Key: "photos"},
			PoolName: "tank", State: inventory.Intact, Share: subvolumes[1-i], ShareID: photos, AsOf: now, ObservedAt: now,
		}
		if s.promoted {
			replica.State = inventory.Promoted
			replica.Promotion.Subvolume = subvolumes[i]
		}
		if s.hasReplica {
			m.Copies = []inventory.Copy{replica}
		}
		if !s.lost {
			members = append(members, m)
		}
	}
	return inventory.Of(members...)
}

func (p pair) link(i int) sharetree.Link {
	l, _ := sharetree.Of(p.inventory()).LinkOf(p.task(i))
	return l
}

// A move changes the side me of a pair, and reports whether it was possible.
type move func(p *pair, me int) bool

// byDaemon are the moves that need no owner.
var byDaemon = map[string]move{
	"run": func(p *pair, i int) bool {
		me, other := &p[i], &p[1-i]
		canSend := p.task(i).Phase.Runs() && me.exists && !other.lost
		if other.promoted && me.role == shares.Live {
			me.step(shares.Supersede)
		} else {
			other.hasReplica = true
			me.step(shares.Deliver)
		}
		return canSend
	},
	"thaw": func(p *pair, i int) bool {
		p[i].step(shares.Thaw)
		return true
	},
	"resume": func(p *pair, i int) bool {
		hasEnded := p[i].role == shares.Superseded && p.link(i).FailoverHasEnded()
		p[i].step(shares.Resume)
		return hasEnded
	},
}

var byOwner = map[string]move{
	"handover": func(p *pair, i int) bool {
		isPossible := p[i].isLive() && !p[1-i].lost && !p[1-i].promoted
		p[i].step(shares.HandOver)
		return isPossible
	},
	"takeback": func(p *pair, i int) bool {
		p[i].step(shares.TakeBack)
		return !p[1-i].promoted
	},
	"take over": func(p *pair, i int) bool {
		me, other := &p[i], &p[1-i]
		isPossible := me.hasReplica && !me.promoted && other.role != shares.HandingOver
		me.role = cmp.Or(me.role, shares.Live)
		me.step(shares.Resume)
		me.exists = true
		me.promoted = true
		other.promoted = false
		return isPossible
	},
	"undo": func(p *pair, i int) bool {
		p[i].step(shares.StandDown)
		p[i].promoted = false
		return i == 1 && p[0].exists && p[0].role != shares.Copy
	},
	"leave for good": func(p *pair, i int) bool {
		isPossible := p[i].exists && p[i].hasReplica && p.link(i).IsTakenOver()
		p[i].step(shares.StandDown)
		return isPossible
	},
	"replace the other": func(p *pair, i int) bool {
		isPossible := p[1-i].lost && (i == 1 || p[i].isLive()) // only the tasks of a stand-in pass to a successor
		p[1-i] = side{}
		return isPossible
	},
	"recover": func(p *pair, i int) bool {
		isPossible := p[i].role == "" && p[1-i].hasReplica && !p[1-i].promoted
		p[i].role = shares.Live
		p[i].exists = true
		return isPossible
	},
	"restore": func(p *pair, i int) bool {
		isPossible := !p[i].exists && p[i].role == shares.Live && p[1-i].hasReplica
		p[i].exists = true
		return isPossible
	},
}

var losses = map[string]move{
	"lose the share": func(p *pair, i int) bool {
		p[i] = side{role: p[i].role, hasReplica: p[i].hasReplica}
		return true
	},
	"lose the disk": func(p *pair, i int) bool {
		p[i] = side{role: p[i].role}
		return true
	},
	"lose the appliance": func(p *pair, i int) bool {
		p[i] = side{lost: true}
		return true
	},
}

// next returns the other states that one of the moves leads to.
func (p pair) next(sets ...map[string]move) map[pair]string {
	found := map[pair]string{}
	for _, moves := range sets {
		for name, apply := range moves {
			for i, who := range []string{"home", "stand-in"} {
				if after := p; !p[i].lost && apply(&after, i) && after != p {
					found[after] = who + ": " + name + "; "
				}
			}
		}
	}
	return found
}

// reachable returns all states that some moves lead to, each with a way to it.
func reachable(from map[pair]string, sets ...map[string]move) map[pair]string {
	found := maps.Clone(from)
	for queue := slices.Collect(maps.Keys(from)); len(queue) > 0; queue = queue[1:] {
		for after, how := range queue[0].next(sets...) {
			if _, isKnown := found[after]; !isKnown {
				found[after] = found[queue[0]] + how
				queue = append(queue, after)
			}
		}
	}
	return found
}

func (p pair) isSettled() bool { return len(p.next(byDaemon)) == 0 }

// isHealthy reports whether exactly one side is writable, and sends to the other unless that is lost.
func (p pair) isHealthy() bool {
	isOnlyLive := func(me, other side) bool {
		return me.isLive() && !other.isWritable() && (other.lost || other.hasReplica)
	}
	return p.isSettled() && (isOnlyLive(p[0], p[1]) || isOnlyLive(p[1], p[0]))
}

//test:full
func TestRoles_EveryStateHasAnExit(t *testing.T) {
	start := pair{{role: shares.Live, exists: true}, {hasReplica: true}}
	states := reachable(map[pair]string{start: ""}, byDaemon, byOwner)
	for p, way := range maps.Clone(states) {
		for after, how := range p.next(losses) {
			states[after] = way + how
		}
	}
	states = reachable(states, byDaemon, byOwner)
	t.Logf("%d states", len(states))
	for p, way := range states {
		exits := slices.Collect(maps.Keys(reachable(map[pair]string{p: ""}, byDaemon, byOwner)))
		if !slices.ContainsFunc(exits, pair.isHealthy) {
			t.Errorf("dead end after %s%+v", way, p)
		}
		if !p.isSettled() {
			continue
		}
		inv := p.inventory()
		isSplit := slices.ContainsFunc(sharetree.Of(inv).Moves(), func(m sharetree.Move) bool { return m.Stage == sharetree.LiveTwice })
		isReported := isSplit || p[0].role == shares.Superseded || p[1].role == shares.Superseded
		if p[0].isWritable() && p[1].isWritable() && !isReported {
			t.Errorf("unreported pair of writable shares after %s%+v", way, p)
		}
		assessed := Assess(inv, now)
		isWatched := len(assessed) > 0
		for i, s := range p {
			if s.isLive() && !slices.ContainsFunc(assessed, func(a Protection) bool { return a.Share.Subvolume == subvolumes[i] }) {
				t.Errorf("health ignores a live share after %s%+v", way, p)
			}
			awaitsTakeover := p[1-i].hasReplica && !p[1-i].promoted
			isWatched = isWatched || (s.role == shares.HandedOver && (awaitsTakeover || p.link(i).FailoverHasEnded()))
		}
		if !isWatched {
			t.Errorf("the share is live nowhere, and nothing says so after %s%+v", way, p)
		}
	}
}

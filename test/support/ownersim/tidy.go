package ownersim

import (
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
)

// tidy brings the mesh back into order. The owner keeps each share that has a working task, with one
// target, and gives up all other shares, tasks and replicas. The mesh then has to be healthy and say so.
func (s *sim) tidy() {
	s.note(s.at, "tidy up after: %s", s.disorder)
	s.Tally.add("tidy up")
	s.restoreService()
	s.widenGrants()
	s.unpinAll()
	s.acknowledgeAlarms()
	targets := map[btrfs.UUID]*node{}
	for _, n := range s.running() {
		s.tidyShares(n, targets)
	}
	s.settle()
	for _, n := range s.running() {
		s.tidyTasks(n, targets)
	}
	s.settle()
	s.tidyVault()
	s.tidyReplicas()
	for _, n := range s.running() {
		s.tidyRuns(n, targets)
	}
	s.at = s.running()[0]
	if len(targets) == 0 {
		s.startOver()
	}
	s.settle()
	s.acknowledgeAlarms()
	s.giveUpFormerPlaces()
	clear(s.spare)
	clear(s.private)
	clear(s.promotions)
	s.disorder = ""
	s.expectOrder()
}

// startOver gives a mesh without shares a new one, and the policy of the quick start.
func (s *sim) startOver() {
	policyCommand("remove")(s)
	for _, holder := range s.others(s.at) {
		s.must(s.run(holder, "pool", "allow", Pool, s.at.Name()))
	}
	s.create(s.newName())
	s.protectAll(true)
}

// restoreService undoes everything that keeps an appliance from replicating.
func (s *sim) restoreService() {
	s.powerOn()
	s.freeSpace()
	s.correctClocks()
	for _, n := range s.running() {
		s.plugUSB(n, true)
		s.plugVault(n, true)
		if n.serviceOff {
			s.must(s.run(n, "service", "on"))
		}
	}
	s.settle()
}

// acknowledgeAlarms ends every alarm that a status shows.
func (s *sim) acknowledgeAlarms() {
	for _, n := range s.running() {
		for range maxAlarms {
			hint, found := acknowledgement(s.settle()[n])
			if !found {
				break
			}
			s.paste(n, hint)
		}
	}
}

// giveUpFormerPlaces dismisses the warnings about the places of a lost appliance that the owner has not brought back.
func (s *sim) giveUpFormerPlaces() {
	for _, n := range s.running() {
		for _, w := range filter(s.settle()[n].Warnings, func(w control.Condition) bool { return w.Code == "place.former" }) {
			s.note(n, "give up the former place %s", w.Subject)
			req := control.DismissNotice{Code: w.Code, Subject: w.Subject}
			s.must(errorOf(call(s.t.Context(), n, control.RouteNoticeDismiss, "", req)))
		}
	}
}

// maxAlarms is more than a history can raise.
const maxAlarms = 12

// acknowledgement returns the first hint of a status that acknowledges an alarm.
func acknowledgement(st control.Status) (string, bool) {
	for _, w := range st.Warnings {
		for _, hint := range w.Hints.Strings() {
			if strings.Contains(hint, " acknowledge ") {
				return hint[max(0, strings.LastIndex(hint[:strings.Index(hint, "btrmesh")], "on nas-")):], true
			}
		}
	}
	return "", false
}

// tidyShares removes the policies of an appliance, and erases the shares without a future. It adds the
// target of each other share to targets.
func (s *sim) tidyShares(n *node, targets map[btrfs.UUID]*node) {
	policies, err := call(s.t.Context(), n, control.RoutePolicies, "", control.None{})
	s.must(err)
	for _, p := range policies {
		if p.Name != policyName || !p.Enabled || len(p.Exclude) > 0 || p.Copies != 1 || len(p.Shares) > 0 || len(p.To) > 0 {
			s.must(s.run(n, "policy", "remove", p.Name, "--keep-tasks"))
		}
	}
	tasks := s.listTasks(n)
	for _, share := range s.disks.shares(n) {
		if _, exists := s.disks.find(share.UUID); !exists || s.disks.isNested(share) {
			continue
		}
		t, works := last(filter(tasks, func(t control.Task) bool {
			reachesMember := t.TargetPool == Pool && t.Target != n.Name() && !s.node(t.Target).lost
			return t.ShareUUID == share.UUID && t.Enabled && !t.Phase.InHandover() && reachesMember
		}))
		tree := s.disks.tree(share)
		isFlawed := func(v volume) bool {
			_, promoted := s.promotions[v.UUID]
			return promoted || v.ReadOnly || v.corrupt || v.family == 0
		}
		if !works || share.pool != Pool || slices.ContainsFunc(tree, isFlawed) {
			s.eraseTree(share)
			continue
		}
		for _, v := range tree {
			targets[v.UUID] = s.node(t.Target)
		}
	}
}

// tidyTasks archives the tasks that do not send a share to its target.
func (s *sim) tidyTasks(n *node, targets map[btrfs.UUID]*node) {
	for _, holder := range filter(s.others(n), func(holder *node) bool { return n.draining[holder.Name()] }) {
		s.must(s.run(n, "appliance", "drain", holder.Name(), "--undo"))
	}
	for _, t := range s.listTasks(n) {
		to := targets[t.ShareUUID]
		if to != nil && t.Target == to.Name() && t.TargetPool == Pool && sendsShare(t) {
			continue
		}
		if t.Phase.InHandover() {
			s.try(n, "handover", t.Pool+":"+t.Share, "--undo")
		}
		s.try(n, "task", "archive", t.Name)
	}
}

// tidyReplicas deletes the replicas that no remaining task writes.
func (s *sim) tidyReplicas() {
	needed := map[replicaID]bool{}
	for _, n := range s.running() {
		for _, t := range s.listTasks(n) {
			needed[replicaID{place{s.node(t.Target), t.TargetPool}, t.Replica}] = true
		}
	}
	for _, head := range s.disks.heads().byName() {
		if needed[head.replicaID()] {
			continue
		}
		if s.run(head.on, "replica", "delete", s.disks.address(head)) != nil {
			s.erase(s.disks.replica(head.replicaID())...) // the guard's pins outlast their alarms
		}
	}
}

// tidyRuns gives each share a task to its target, and runs it, in full if its replica is not good.
func (s *sim) tidyRuns(n *node, targets map[btrfs.UUID]*node) {
	for _, share := range s.disks.shares(n) {
		to := targets[share.UUID]
		if _, granted := to.grants[grantID{Pool, n.Name()}]; !granted {
			s.must(s.run(to, "pool", "allow", Pool, n.Name()))
		}
		t, exists := last(filter(s.listTasks(n), func(t control.Task) bool { return t.ShareUUID == share.UUID }))
		if !exists {
			s.must(s.run(n, addTaskCommand(share.Path, place{to, Pool})...))
			continue
		}
		if t.Phase.InHandover() { // a rollback has recreated the share
			s.must(s.run(n, "handover", t.Pool+":"+t.Share, "--undo"))
		}
		if !t.Enabled {
			s.must(s.run(n, "task", "enable", t.Name))
		}
		head, _ := last(s.replicaOf(t))
		if t.Code != "" || !s.trusted(head) || !s.isBase(s.disks, head) || s.shareOf(head) != share.UUID {
			s.must(s.run(n, "task", "run", t.Name, "--full"))
		} else {
			s.must(s.run(n, "task", "run", t.Name))
		}
	}
}

package ownersim

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// This file has the operations that are single btrmesh commands.

const (
	// Tasks that are added by hand run too rarely for the schedule to hide a missing run.
	hourly      = "3600"
	fiveMinutes = "300"
	oneYear     = "31536000" // longer than any history
)

// listTasks reads the task list, as the owner does to find a name. The oracle must not use it.
func (s *sim) listTasks(n *node) []control.Task {
	tasks, err := call(s.t.Context(), n, control.RouteTasks, "", control.TasksRequest{})
	s.must(err)
	return tasks
}

// sendsShare reports whether t sends a share rather than a replica.
func sendsShare(t control.Task) bool { return !strings.Contains(t.Share, "@") }

func (s *sim) episodeTasks() []control.Task {
	return filter(s.listTasks(s.at), func(t control.Task) bool { return t.Share == s.name })
}

func (s *sim) pickTask() (control.Task, bool) { return pick(s, s.episodeTasks()) }

// episodeReplicas returns the newest snapshots of the replicas of the episode's
// share, or of all replicas if it has none.
func (s *sim) episodeReplicas() volumes {
	all := filter(s.disks.heads().byName(), func(v volume) bool { return v.reachable() && !s.inTransit(v) })
	share, exists := s.share()
	own := filter(all, func(v volume) bool {
		return strings.HasPrefix(v.Replica, s.name+"@") || (exists && s.shareOf(v) == share.UUID)
	})
	if len(own) > 0 {
		return own
	}
	return all
}

// pickReplica returns the newest snapshot of a replica in a pool.
func (s *sim) pickReplica() (head volume, ok bool) {
	return pick(s, filter(s.episodeReplicas(), func(v volume) bool { return !v.isVault() }))
}

// pickCopy is like pickReplica, but the replica may be in a vault.
func (s *sim) pickCopy() (head volume, ok bool) { return pick(s, s.episodeReplicas()) }

func taskCommand(verb string, options ...string) func(*sim) bool {
	return func(s *sim) bool {
		t, ok := s.pickTask()
		return ok && s.try(s.at, append([]string{"task", verb, t.Name}, options...)...)
	}
}

func replicaCommand(verb string, options ...string) func(*sim) bool {
	return func(s *sim) bool {
		head, ok := s.pickCopy()
		return ok && s.try(head.on, append([]string{"replica", verb, s.disks.address(head)}, options...)...)
	}
}

func (s *sim) verifyCopy() bool {
	head, ok := s.pickCopy()
	return ok && s.try(head.on, "verify", s.disks.address(head), "--deep")
}

func policyCommand(verb string, options ...string) func(*sim) bool {
	return func(s *sim) bool {
		return s.at.policy != nil && s.try(s.at, append([]string{"policy", verb, policyName}, options...)...)
	}
}

// runTasks starts the tasks of the episode's share and of the subvolumes around and inside it.
func (s *sim) runTasks() bool {
	outermost, _, _ := strings.Cut(s.name, "/")
	tasks := filter(s.listTasks(s.at), func(t control.Task) bool {
		return t.Enabled && (t.Share == outermost || isInside(t.Share, outermost))
	})
	for _, t := range tasks {
		s.try(s.at, "task", "run", t.Name)
	}
	return len(tasks) > 0
}

// update writes to the episode's share and replicates it.
func (s *sim) update() bool {
	if !s.write() {
		return false
	}
	s.runTasks()
	return true
}

func (s *sim) pickSetting() []string {
	option, _ := pick(s, [][]string{
		{"--keep-source", "1"},
		{"--keep-source", "3"},
		{"--keep-target", "last=1"},
		{"--keep-target", "last=2"},
		{"--bwlimit", "50000000"},
	})
	return option
}

func addTaskCommand(share string, to place, options ...string) []string {
	return append([]string{"task", "add", share, "--to", to.on.Name(), "--pool", to.pool, "--every", hourly}, options...)
}

func (s *sim) addTask() bool {
	targets := s.others(s.at)
	tasks := s.episodeTasks()
	unused := filter(targets, func(n *node) bool {
		return !slices.ContainsFunc(tasks, func(t control.Task) bool { return t.Target == n.Name() })
	})
	to, ok := pick(s, slices.Concat(targets, unused, unused, unused))
	return ok && s.try(s.at, addTaskCommand(s.name, place{to, Pool}, s.pickSetting()...)...)
}

// addSecondPool copies the episode's share to a USB disk, usually with its parts.
func (s *sim) addSecondPool() bool {
	share, exists := s.share()
	to, _ := pick(s, append(s.running(), s.at, s.at))
	if !exists || to.unplugged {
		return false
	}
	if to != s.at {
		s.try(to, "pool", "allow", USB, s.at.Name())
	}
	if s.oneIn(3) {
		return s.try(s.at, addTaskCommand(s.name, place{to, USB}, "--recursive")...)
	}
	for _, v := range s.disks.tree(share) {
		if v.UUID == share.UUID || !s.oneIn(3) {
			s.try(s.at, addTaskCommand(v.Path, place{to, USB})...)
		}
	}
	return true
}

// addRelay sends a replica on to the third appliance, usually with the replicas of its parts.
func (s *sim) addRelay() bool {
	head, ok := pick(s, filter(s.episodeReplicas(), func(v volume) bool { return !v.isRelayed() && s.disks.address(v) == v.Replica }))
	if !ok {
		return false
	}
	to, ok := pick(s, filter(s.others(head.on), func(n *node) bool { // an owner does not send a share twice from one appliance
		sends := func(t control.Task) bool { return !t.Relay && t.Target == n.Name() && t.ShareUUID == s.shareOf(head) }
		return n.Name() != head.sender() && !slices.ContainsFunc(s.listTasks(head.on), sends)
	}))
	if !ok {
		return false
	}
	name, _, _ := strings.Cut(head.Replica, "@")
	for _, v := range s.disks.heads().byName() {
		isPart := v.place == head.place && isInside(v.Replica, name) && !v.isRelayed()
		if v.UUID == head.UUID || (isPart && !s.oneIn(3)) {
			s.try(v.on, addTaskCommand(v.Replica, place{to, Pool})...)
		}
	}
	return true
}

func (s *sim) runRelays() bool {
	ran := false
	for _, n := range s.running() {
		for _, t := range filter(s.listTasks(n), func(t control.Task) bool { return t.Enabled && !sendsShare(t) }) {
			ran = s.try(n, "task", "run", t.Name)
		}
	}
	return ran
}

func (s *sim) editTask() bool { return taskCommand("edit", s.pickSetting()...)(s) }

func (s *sim) renameTask() bool { return taskCommand("rename", s.uniqueName("task-"))(s) }

// shortenRetention keeps only the newest snapshots of the episode's share, so that a few runs prune all others.
func (s *sim) shortenRetention() bool {
	options := []string{"--keep-target", "last=1", "--keep-source", "1"}
	if policyCommand("edit", options...)(s) {
		return true
	}
	tasks := filter(s.listTasks(s.at), func(t control.Task) bool { return t.Share == s.name || isInside(t.Share, s.name) })
	for _, t := range tasks {
		s.try(s.at, append([]string{"task", "edit", t.Name}, options...)...)
	}
	return len(tasks) > 0
}

func (s *sim) editGrant() bool {
	head, ok := s.pickReplica()
	if !ok || head.sender() == head.on.Name() {
		return false
	}
	option, _ := pick(s, [][]string{{"--quota", strconv.Itoa(1<<30 + s.next())}, {"--min-keep", "1"}, {"--min-keep", oneYear}})
	return s.try(head.on, append([]string{"pool", "allow", head.pool, head.sender()}, option...)...)
}

func (s *sim) denyGrant() bool {
	head, ok := s.pickReplica()
	return ok && s.try(head.on, "pool", "deny", head.pool, head.sender())
}

// offerPool lets every other appliance grant a pool to the episode's source, whether or not it was asked.
func (s *sim) offerPool() bool {
	for _, n := range s.others(s.at) {
		s.try(n, "pool", "allow", Pool, s.at.Name())
	}
	return true
}

func (s *sim) trust() bool {
	n, ok := pick(s, s.others(s.at))
	return ok && s.try(s.at, "appliance", "trust", n.Name())
}

func (s *sim) drain() bool {
	head, ok := s.pickReplica()
	if !ok {
		return false
	}
	for _, n := range s.others(s.at) {
		if n != head.on && s.at.accepted[n.Name()] && !s.at.draining[n.Name()] {
			return s.try(s.at, "appliance", "drain", head.on.Name(), "--to", n.Name())
		}
	}
	return s.try(s.at, "appliance", "drain", head.on.Name())
}

// drainTo chooses any other member as the successor, even one that is not trusted or grants no pool.
func (s *sim) drainTo() bool {
	head, ok := s.pickReplica()
	successor, found := pick(s, filter(s.others(s.at), func(n *node) bool { return n != head.on }))
	return ok && found && s.try(s.at, "appliance", "drain", head.on.Name(), "--to", successor.Name())
}

// expelHolder has a third member remove the holder of the episode's share from the mesh.
func (s *sim) expelHolder() bool {
	head, ok := s.pickReplica()
	third, found := pick(s, filter(s.others(s.at), func(n *node) bool { return n != head.on }))
	if !ok || !found || head.on == s.at {
		return false
	}
	s.destroy(head.on)
	s.must(s.run(third, "appliance", "remove", head.on.Name(), "--lost"))
	return true
}

// restoreOptions selects one of the snapshots or the default, and a name that may be in use.
func (s *sim) restoreOptions(snapshots volumes) []string {
	name, _ := pick(s, []string{s.name, s.newName(), s.newName()})
	options := []string{"--as", name}
	if v, ok := pick(s, snapshots); ok && s.oneIn(2) {
		options = append(options, "--at", v.snapshotName())
	}
	if tolerance, _ := pick(s, []string{"--allow-missing", "--skip-damaged"}); s.oneIn(4) {
		options = append(options, tolerance)
	}
	return options
}

func (s *sim) replicaOf(t control.Task) volumes {
	return s.disks.replica(replicaID{place{s.node(t.Target), t.TargetPool}, t.Replica})
}

func (s *sim) restoreTask() bool {
	t, ok := s.pickTask()
	return ok && s.try(s.at, append([]string{"restore", t.Name}, s.restoreOptions(s.replicaOf(t))...)...)
}

func (s *sim) restoreReplica() bool {
	head, ok := s.pickCopy()
	if !ok {
		return false
	}
	options := s.restoreOptions(s.disks.replica(head.replicaID()))
	return s.try(head.on, append([]string{"restore", s.disks.address(head)}, options...)...)
}

// abandonRestore presses Ctrl-C during the restore of the oldest snapshot and asks for another one at once.
func (s *sim) abandonRestore() bool {
	t, ok := s.pickTask()
	if !ok || len(s.replicaOf(t)) == 0 {
		return false
	}
	snapshots := s.replicaOf(t)
	ctx, cancel := context.WithTimeout(s.t.Context(), s.moment())
	defer cancel()
	if s.runIn(ctx, s.at, "restore", t.Name, "--as", s.newName(), "--at", snapshots[0].snapshotName()) != nil {
		s.Tally.add("checked: unfinished restore")
	}
	if s.oneIn(3) {
		s.try(s.at, "task", "cancel", t.Name)
	}
	return s.try(s.at, append([]string{"restore", t.Name}, s.restoreOptions(snapshots[1:])...)...)
}

// promoted reports whether a live share took over from the replica of head.
func (s *sim) promoted(head volume) bool {
	return slices.ContainsFunc(s.disks.shares(head.on), func(v volume) bool { return s.promotions[v.UUID].replicaID() == head.replicaID() })
}

func (s *sim) promote() bool {
	head, ok := pick(s, filter(s.episodeReplicas(), func(v volume) bool { return !s.promoted(v) }))
	if !ok || strings.Contains(s.name, "/") {
		return false
	}
	if old, taken := s.disks.share(head.on, s.name); taken && head.pool == Pool { // a failback: the old share makes way
		if old.family == head.family { // its tasks follow the swap
			for _, v := range s.disks.tree(old) {
				s.vacated[v.UUID] = v.Path
			}
		}
		s.move(head.on, s.name, s.newName())
	}
	return s.try(head.on, "failover", s.disks.address(head), "--as", s.name)
}

// repeatFailover completes a failover. The episode continues on its new appliance.
func (s *sim) repeatFailover() bool {
	head, ok := pick(s, filter(s.episodeReplicas(), func(v volume) bool { return s.promoted(v) && v.pool == Pool }))
	if !ok {
		return false
	}
	s.at = head.on
	return s.try(head.on, "failover", s.disks.address(head))
}

// pickSnapshot returns a snapshot of the episode's share on either side, and the name that selects its list.
func (s *sim) pickSnapshot() (v volume, subject string, ok bool) {
	t, ok := s.pickTask()
	if !ok {
		return v, "", false
	}
	v, ok = pick(s, filter(slices.Concat(s.disks.heldBy(s.at, t.Name), s.replicaOf(t)), func(v volume) bool {
		namesakes := filter(s.disks, func(other volume) bool {
			return other.on == v.on && other.family == v.family && other.snapshotName() == v.snapshotName()
		})
		return v.reachable() && len(namesakes) == 1
	}))
	if v.Replica != "" {
		return v, s.disks.address(v), ok
	}
	return v, t.Name, ok
}

func (s *sim) pin() bool {
	v, subject, ok := s.pickSnapshot()
	if ok {
		duration, _ := pick(s, []string{"0", oneYear})
		s.must(s.run(v.on, "snapshot", "pin", subject, v.snapshotName(), "--for", duration))
	}
	return ok
}

// unpinAll must work on a full pool too.
func (s *sim) unpinAll() bool {
	for _, v := range s.disks.byName() {
		subject := s.pinned[v.UUID]
		if subject == "" || !v.reachable() {
			continue
		}
		if v.Replica != "" {
			subject = s.disks.address(v)
		}
		s.must(s.run(v.on, "snapshot", "unpin", subject, v.snapshotName()))
		for _, held := range s.disks.byName() { // the places follow their source only after a week
			if v.Replica == "" && held.Replica != "" && held.reachable() && held.snapshotName() == v.snapshotName() {
				s.try(held.on, "snapshot", "unpin", s.disks.address(held), held.snapshotName())
			}
		}
	}
	return true
}

func (s *sim) deleteSnapshot() bool {
	v, subject, ok := s.pickSnapshot()
	if !ok {
		return false
	}
	if err := s.run(v.on, "snapshot", "delete", subject, v.snapshotName()); !hasCode(err, problem.CodeSnapshotProtected) {
		s.must(err)
	}
	s.refusal = nil
	return true
}

// createSnapshot saves new work, whether or not the target is available.
func (s *sim) createSnapshot() bool {
	t, ok := s.pickTask()
	return ok && s.write() && s.try(s.at, "snapshot", "create", t.Name)
}

// stayAway lets four days pass, which is longer than a policy waits for a holder.
func (s *sim) stayAway() bool {
	if s.Virtual {
		s.hibernate(4 * day)
	}
	return s.Virtual
}

// outwait gives the policies time to give up on an absent holder.
func (s *sim) outwait() bool {
	if s.stayAway() {
		s.wait(11 * time.Minute)
	}
	return s.Virtual
}

package ownersim

import (
	"slices"
	"strconv"
	"time"

	"btrmesh/mesh/control"
)

// This file has the operations that are btrmesh commands.

// hourly is longer than a simulation, so the schedule never hides a missing run.
const hourly = "3600"

// try runs a command that the daemon may refuse. It returns true, because a refusal is a step too.
func (s *sim) try(n *node, words ...string) bool {
	if s.run(n, words...) != nil {
		s.Tally.add("checked: refused command")
	}
	return true
}

func (s *sim) episodeTasks() []control.Task {
	return filter(s.at.tasks, func(t control.Task) bool { return t.Share == s.name })
}

func (s *sim) pickTask() (control.Task, bool) { return pick(s, s.episodeTasks()) }

// episodeReplicas returns the newest snapshots of the replicas of the episode's
// share, or of all replicas if it has none.
func (s *sim) episodeReplicas() volumes {
	all := filter(s.disks.heads(), func(v volume) bool { return !v.on.down && !v.inTransit() })
	own := filter(all, func(v volume) bool {
		return slices.ContainsFunc(s.episodeTasks(), func(t control.Task) bool { return t.Replica == v.Replica })
	})
	if len(own) > 0 {
		return own
	}
	return all
}

func (s *sim) pickReplica() (head volume, ok bool) { return pick(s, s.episodeReplicas()) }

func taskCommand(verb string, options ...string) func(*sim) bool {
	return func(s *sim) bool {
		t, ok := s.pickTask()
		return ok && s.try(s.at, append([]string{"task", verb, t.Name}, options...)...)
	}
}

func replicaCommand(verb string, options ...string) func(*sim) bool {
	return func(s *sim) bool {
		head, ok := s.pickReplica()
		return ok && s.try(head.on, append([]string{"replica", verb, head.Replica}, options...)...)
	}
}

func (s *sim) pickSetting() []string {
	option, _ := pick(s, [][]string{
		{"--keep-source", "1"},
		{"--keep-source", "3"},
		{"--keep-target", "last=1"},
		{"--keep-target", "last=2"},
		{"--every", "86400"},
		{"--bwlimit", "50000000"},
	})
	return option
}

func (s *sim) addTask() bool {
	targets := s.others(s.at)
	unused := filter(targets, func(n *node) bool {
		return !slices.ContainsFunc(s.episodeTasks(), func(t control.Task) bool { return t.Target == n.Name() })
	})
	to, ok := pick(s, slices.Concat(targets, unused, unused, unused))
	return ok && s.try(s.at,
		append([]string{"task", "add", s.name, "--to", to.Name(), "--pool", Pool, "--every", hourly}, s.pickSetting()...)...)
}

func (s *sim) editTask() bool { return taskCommand("edit", s.pickSetting()...)(s) }

func (s *sim) editGrant() bool {
	source, ok := pick(s, s.others(s.at))
	option, _ := pick(s, [][]string{{"--quota", strconv.Itoa(1<<30 + s.next())}, {"--min-keep", "1"}})
	return ok && s.try(s.at, append([]string{"pool", "allow", Pool, source.Name()}, option...)...)
}

// fallBehind leaves a change unreplicated for more than three intervals.
func (s *sim) fallBehind() bool {
	t, _ := s.pickTask()
	share, exists := s.share()
	if !s.Virtual || !t.Enabled || !exists || share.UUID != t.ShareUUID || share.ReadOnly {
		return false
	}
	s.must(s.run(s.at, "service", "off"))
	s.must(s.run(s.at, "task", "edit", t.Name, "--every", "60"))
	s.write()
	s.sleep(3 * time.Minute)
	s.settle()
	s.must(s.run(s.at, "task", "edit", t.Name, "--every", hourly))
	return s.try(s.at, "service", "on")
}

// restoreOptions selects one of the snapshots or the default, and a name that may be in use.
func (s *sim) restoreOptions(snapshots volumes) []string {
	name, _ := pick(s, []string{s.name, s.newName(), s.newName()})
	if v, ok := pick(s, snapshots); ok && s.random.IntN(4) > 0 {
		return []string{"--as", name, "--snapshot", v.snapshotName()}
	}
	return []string{"--as", name}
}

func (s *sim) restoreTask() bool {
	t, ok := s.pickTask()
	return ok && s.try(s.at, append([]string{"task", "restore", t.Name}, s.restoreOptions(s.replicaOf(t))...)...)
}

func (s *sim) restoreReplica() bool {
	head, ok := s.pickReplica()
	options := s.restoreOptions(s.disks.replica(head.on, head.Replica))
	return ok && s.try(head.on, append([]string{"replica", "restore", head.Replica}, options...)...)
}

// interruptRestore abandons the restore of the oldest snapshot and asks for another one at once.
func (s *sim) interruptRestore() bool {
	t, ok := s.pickTask()
	if !ok || len(s.replicaOf(t)) == 0 {
		return false
	}
	snapshots := s.replicaOf(t)
	if s.runFor(s.moment(), s.at, "task", "restore", t.Name, "--as", s.newName(), "--snapshot", snapshots[0].snapshotName()) != nil {
		s.Tally.add("checked: unfinished restore")
	}
	return s.try(s.at, append([]string{"task", "restore", t.Name}, s.restoreOptions(snapshots[1:])...)...)
}

func (s *sim) promote() bool {
	head, ok := pick(s, filter(s.episodeReplicas(), func(v volume) bool { return !s.promoted(v) }))
	if !ok {
		return false
	}
	if _, taken := s.disks.share(head.on, s.name); taken { // a failback: the old share makes way
		source := s.at
		s.at = head.on
		s.renameShare()
		s.at = source
		s.observe()
	}
	return s.try(head.on, "replica", "promote", head.Replica, "--as", s.name)
}

// reverse replicates a promoted share back. The episode continues on its new appliance.
func (s *sim) reverse() bool {
	head, ok := pick(s, filter(s.episodeReplicas(), s.promoted))
	if !ok {
		return false
	}
	s.at = head.on
	return s.try(head.on, "replica", "reverse", head.Replica, "--every", hourly)
}

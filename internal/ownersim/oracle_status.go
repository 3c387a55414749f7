package ownersim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
)

const stateSafe = "safe"

var errBusy = errors.New("the mesh does not come to rest")

// checkStatus compares the status of one appliance with the disks.
func (s *sim) checkStatus(st control.Status) error {
	var errs []error
	atRisk := false
	for _, p := range st.Protection {
		errs = append(errs, s.checkCopies(p), s.checkState(p))
		atRisk = atRisk || p.State != stateSafe
	}
	alarming := st.Verdict.Level == control.Degraded || st.Verdict.Level == control.Critical
	understated := st.Exit() == control.ExitOK || (st.Verdict.Level == control.Critical && st.Exit() != control.ExitCritical)
	if atRisk != alarming || (atRisk && understated) {
		errs = append(errs, errors.New("the headline or exit code disagrees with the shares"))
	}
	for _, a := range st.Appliances {
		if (a.State == control.Online) == s.node(a.Name).down {
			errs = append(errs, fmt.Errorf("%s is shown as %s", a.Name, a.State))
		}
	}
	return errors.Join(append(errs, s.checkCoverage(st), s.checkResent(), s.checkQuiet(st))...)
}

// intact reports whether a snapshot may count as a copy. Silent corruption
// disqualifies it only once a verification has seen it.
func (s *sim) intact(v volume) bool { return v.ReadOnly && !s.knownBad[v.UUID] }

// staleFor returns for how long the share of a received snapshot has had newer data.
func (s *sim) staleFor(v volume) time.Duration {
	if at := s.history[v.ShareUUID][v.content]; !at.IsZero() {
		return time.Since(at)
	}
	return 0
}

// checkCopies checks that each copy that is shown as confirmed exists and is no older than shown.
func (s *sim) checkCopies(p control.Protection) error {
	confirmed := filter(p.Copies, func(c control.Copy) bool { return c.State == "intact" && !c.Offline })
	for _, c := range confirmed {
		head, exists := last(s.disks.replica(s.node(c.Appliance), c.Replica))
		if !exists || head.on.down || head.ShareUUID != p.ShareUUID || !s.intact(head) {
			return fmt.Errorf("a copy is shown as intact and is not: %s on %s", c.Replica, c.Appliance)
		}
		if c.AgeSeconds != nil && s.staleFor(head) > control.Seconds(*c.AgeSeconds)+s.Patience {
			return fmt.Errorf("a copy is older than shown: %s, stale for %s", head, s.staleFor(head))
		}
	}
	return nil
}

// checkState checks that a share is called safe only if it is, and always if it is beyond doubt.
func (s *sim) checkState(p control.Protection) error {
	share, exists := s.disks.find(p.ShareUUID)
	if p.State != stateSafe {
		s.Tally.add("checked: share " + p.State)
		if exists && s.healthy(share) && int64(len(filter(tasksOf(share), s.upToDate))) >= p.WantedCopies {
			return fmt.Errorf("a healthy share is shown as %s: %s", p.State, share)
		}
		return nil
	}
	s.Tally.add("checked: share safe")
	if !exists {
		return fmt.Errorf("a share that is gone is shown as safe: %s on %s", p.Share, p.Appliance)
	}
	var interval time.Duration
	for _, t := range tasksOf(share) {
		interval = max(interval, time.Duration(t.EverySeconds)*time.Second)
	}
	protects := func(v volume) bool {
		return v.ShareUUID == share.UUID && v.on != share.on && !v.on.down && s.intact(v) && s.staleFor(v) <= 3*interval
	}
	if int64(len(filter(s.disks.heads(), protects))) < max(p.WantedCopies, 1) {
		return fmt.Errorf("a share without enough current copies is shown as safe: %s", share)
	}
	if name := s.formerName[share.UUID]; s.displaces(share, name) {
		return fmt.Errorf("a share is shown as safe although %q has taken its place: %s", name, share)
	}
	return nil
}

func allTasksOf(share volume) []control.Task {
	return filter(share.on.shareTasks(), func(t control.Task) bool { return t.ShareUUID == share.UUID })
}

// tasksOf returns the enabled tasks of a share.
func tasksOf(share volume) []control.Task {
	return filter(allTasksOf(share), func(t control.Task) bool { return t.Enabled })
}

// displaces reports whether a share without a task has the name under which share is replicated.
func (s *sim) displaces(share volume, name string) bool {
	other, exists := s.disks.share(share.on, name)
	claimed := slices.ContainsFunc(share.on.tasks, func(t control.Task) bool { return t.ShareUUID == other.UUID || t.Share == name })
	return exists && !claimed && slices.ContainsFunc(tasksOf(share), func(t control.Task) bool {
		return t.Replica == name+"@"+share.on.Name()
	})
}

// contested reports whether another share could be taken for share: it has one
// of its former names, or both were promoted from one original.
func (s *sim) contested(share volume) bool {
	from, promoted := s.promotions[share.UUID]
	tasks := tasksOf(share)
	return slices.ContainsFunc(s.disks, func(other volume) bool {
		namesake := other.on == share.on && slices.ContainsFunc(tasks, func(t control.Task) bool {
			return share.on.names[taskName{t.Name, other.Path}]
		})
		rival := promoted && s.promotions[other.UUID].ShareUUID == from.ShareUUID
		return other.UUID != share.UUID && (namesake || rival)
	})
}

// promoted reports whether a live share took over from the replica of head.
func (s *sim) promoted(head volume) bool {
	return slices.ContainsFunc(s.disks.shares(head.on), func(v volume) bool { return s.promotions[v.UUID].Replica == head.Replica })
}

// upToDate reports whether the replica of t is a good copy of the present data of its share.
func (s *sim) upToDate(t control.Task) bool {
	head, exists := last(s.replicaOf(t))
	usable := exists && head.good() && !s.suspect[head.UUID] && !head.on.down && !s.promoted(head)
	return usable && head.ShareUUID == t.ShareUUID && s.staleFor(head) == 0
}

func (s *sim) healthy(share volume) bool {
	return !share.on.down && !s.contested(share) && slices.ContainsFunc(tasksOf(share), s.upToDate)
}

// checkCoverage checks that the status assesses every share that is meant to have a copy.
func (s *sim) checkCoverage(st control.Status) error {
	assessed := func(id btrfs.UUID) bool {
		return slices.ContainsFunc(st.Protection, func(p control.Protection) bool { return p.ShareUUID == id })
	}
	for _, n := range s.running() {
		for _, t := range n.shareTasks() {
			if t.Enabled && !assessed(t.ShareUUID) {
				return fmt.Errorf("the share of a task is not assessed: %s on %s", t.Name, n.Name())
			}
		}
	}
	for id, from := range s.promotions {
		share, exists := s.disks.find(id)
		_, hasReplica := s.disks.find(from.UUID)
		if exists && hasReplica && !share.on.down && len(allTasksOf(share)) == 0 && !assessed(id) {
			return fmt.Errorf("a promoted share is not assessed: %s", share)
		}
	}
	return nil
}

// checkResent checks that a task without a replica runs at once, or says why it failed.
func (s *sim) checkResent() error {
	for _, share := range filter(s.disks, volume.isShare) {
		for _, t := range tasksOf(share) {
			if s.available() && t.Code == "" && len(s.replicaOf(t)) == 0 {
				return fmt.Errorf("a missing replica is not sent again: %s on %s is %s (%s)", t.Name, share.on.Name(), t.State, t.Reason)
			}
		}
	}
	return nil
}

// flaw returns a reason why the mesh may raise a warning, or nil if there is none.
func (s *sim) flaw() error {
	if !s.available() {
		return errors.New("an appliance is unavailable")
	}
	maintained := map[btrfs.UUID]bool{}
	for _, n := range s.running() {
		for _, t := range n.tasks {
			share, exists := s.disks.find(t.ShareUUID)
			head, _ := last(s.replicaOf(t))
			maintained[head.UUID] = true
			if t.Enabled && (!exists || !s.healthy(share) || !s.upToDate(t) || t.Code != "") {
				return fmt.Errorf("%s on %s is not up to date: %s (%s)", t.Name, n.Name(), t.State, t.Reason)
			}
			unsent := func(v volume) bool { return v.content != share.content }
			if exists && len(tasksOf(share)) == 0 && slices.ContainsFunc(s.disks.heldBy(n, t.Name), unsent) {
				return fmt.Errorf("%s may have changed after a failover", share)
			}
		}
	}
	for _, head := range s.disks.heads() {
		if !head.good() || s.suspect[head.UUID] || !maintained[head.UUID] || s.promoted(head) {
			return fmt.Errorf("%s is damaged, abandoned or promoted", head)
		}
	}
	return nil
}

// checkQuiet checks that a healthy mesh raises no warning.
func (s *sim) checkQuiet(st control.Status) error {
	if healthy := s.flaw() == nil; !healthy {
		return nil
	}
	s.Tally.add("checked: healthy mesh")
	for _, w := range st.Warnings {
		countedByKernel := s.corrupted && w.Code == "pool.device_error"
		if w.Level != control.Note && !countedByKernel {
			return fmt.Errorf("a healthy mesh has the warning %s", w.Code)
		}
	}
	return nil
}

func describe(st control.Status) string {
	lines := []string{st.Verdict.Text}
	for _, p := range st.Protection {
		lines = append(lines, fmt.Sprintf("%s:%s (%.4s) is %s", p.Appliance, p.Share, p.ShareUUID, p.State))
	}
	for _, w := range st.Warnings {
		lines = append(lines, w.Code+": "+w.Text)
	}
	return strings.Join(lines, "\n  ")
}

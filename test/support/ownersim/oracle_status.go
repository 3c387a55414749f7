package ownersim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

const (
	stateSafe = "safe"
	maxLag    = 3 * time.Hour // three times the longest interval that the owner sets
)

// errUnreconciled marks an error that may last until the next check of a policy.
var errUnreconciled = errors.New("although its tasks were stopped")

// checkStatus compares the status of one appliance with the disks.
func (s *sim) checkStatus(st control.Status) error {
	var errs []error
	atRisk := false
	for _, p := range st.Protection {
		s.Tally.add("checked: share " + p.State)
		errs = append(errs, s.checkCopies(p))
		switch p.State {
		case stateSafe:
			errs = append(errs, s.checkSafe(p), s.checkAlarms(p))
		case control.ShareAway:
			errs = append(errs, s.checkAway(p), s.checkAlarms(p))
		default:
			atRisk = true
		}
	}
	alarming := st.Verdict.Level == control.Degraded || st.Verdict.Level == control.Critical
	understated := st.Exit() == problem.ExitOK || (st.Verdict.Level == control.Critical && st.Exit() != problem.ExitCritical)
	if atRisk != alarming || (atRisk && understated) {
		errs = append(errs, errors.New("the headline or exit code disagrees with the shares"))
	}
	for _, a := range st.Appliances {
		if (a.State == control.Online) == s.node(a.Name).down {
			errs = append(errs, fmt.Errorf("%s is shown as %s", a.Name, a.State))
		}
	}
	return errors.Join(append(errs, s.checkCoverage(st), checkDistinctTasks(st.Send))...)
}

// checkDistinctTasks checks that no two tasks send one subvolume to the same place. One of them would have left its own share.
func checkDistinctTasks(tasks []control.Task) error {
	type route struct {
		share        btrfs.UUID
		target, pool string
	}
	seen := map[route]string{}
	for _, t := range filter(tasks, func(t control.Task) bool { return t.Enabled && !t.ShareUUID.IsZero() }) {
		r := route{t.ShareUUID, t.Target, t.TargetPool}
		if other, isTaken := seen[r]; isTaken {
			return fmt.Errorf("two tasks send one share to the same place: %s and %s", other, t.Name)
		}
		seen[r] = t.Name
	}
	return nil
}

// checkCopies checks that each copy that is shown as confirmed exists and is no older than shown.
func (s *sim) checkCopies(p control.Protection) error {
	for _, c := range p.Copies {
		if c.State != control.CopyIntact || c.Offline {
			continue
		}
		inPool := func(v volume) bool { return v.pool == c.Pool }
		head, exists := last(filter(s.disks.addressed(s.node(c.Appliance), c.Replica), inPool))
		if !exists || s.shareOf(head) != p.ShareUUID || !s.intact(head) || head.isLocked() {
			return fmt.Errorf("a copy is shown as intact and is not: %s on %s", c.Replica, c.Appliance)
		}
		if c.AgeSeconds != nil && s.staleFor(head) > quantity.Seconds(*c.AgeSeconds)+s.Patience {
			return fmt.Errorf("a copy is older than shown: %s, stale for %s", head, s.staleFor(head))
		}
	}
	return nil
}

// checkSafe checks that a share that is called safe has enough intact, current and whole copies on other disks.
func (s *sim) checkSafe(p control.Protection) error {
	share, exists := s.disks.find(p.ShareUUID)
	if s.node(p.Appliance).lost { // the others know only that it is silent
		share = volume{
			UUID: p.ShareUUID,
		}
	} else if !exists && !s.protected[p.ShareUUID] {
		return fmt.Errorf("a share that is gone is shown as safe, %w: %s on %s", errUnreconciled, p.Share, p.Appliance)
	} else if !exists {
		return fmt.Errorf("a share that is gone is shown as safe: %s on %s", p.Share, p.Appliance)
	}
	if slices.ContainsFunc(s.disks.tree(share), func(v volume) bool { return v.torn }) {
		return fmt.Errorf("a half-restored share is shown as safe: %s", share)
	}
	places := s.placesOf(share)
	for _, part := range s.disks.parts(share) {
		if !s.waived[part.family] && !s.private[part.UUID] && part.family != 0 {
			withPart := s.placesOf(part)
			places = filter(places, func(p place) bool { return slices.Contains(withPart, p) })
		}
	}
	if int64(len(places)) < max(p.WantedCopies, 1) {
		return fmt.Errorf("a share without enough current and whole copies is shown as safe: %s", share)
	}
	return nil
}

// checkAway checks that a share that raises no warning without a current copy has an intact one on a USB disk.
func (s *sim) checkAway(p control.Protection) error {
	if !slices.ContainsFunc(s.headsOf(p.ShareUUID), func(v volume) bool { return v.pool == USB && s.intact(v) }) {
		return fmt.Errorf("a share without an intact copy on a USB disk is shown as away: %s on %s", p.Share, p.Appliance)
	}
	return nil
}

// placesOf returns the other disks that have an intact and current copy of one subvolume.
func (s *sim) placesOf(share volume) (places []place) {
	for _, v := range s.headsOf(share.UUID) {
		protects := v.place != share.place && v.reachable() && !v.isLocked() && s.intact(v) && s.staleFor(v) <= maxLag
		if protects && !slices.Contains(places, v.place) {
			places = append(places, v.place)
		}
	}
	return places
}

// checkAlarms checks that a share is not called safe while its mass change awaits the owner's decision.
func (s *sim) checkAlarms(p control.Protection) error {
	for _, head := range s.headsOf(p.ShareUUID) {
		for _, v := range s.disks.replica(head.replicaID()) {
			rewritten := head.Files[documentName(documents-1)] != v.Files[documentName(documents-1)]
			isGuarded := s.guarded[v.content] && v.good() && s.shareOf(v) == p.ShareUUID
			if isGuarded && rewritten && head.reachable() && !head.isRelayed() {
				return fmt.Errorf("a share is shown as safe after a mass change: %s", head)
			}
		}
	}
	return nil
}

// checkCoverage checks that the status assesses every share that is meant to have a copy.
func (s *sim) checkCoverage(st control.Status) error {
	for _, share := range s.disks {
		from, promoted := s.promotions[share.UUID]
		_, hasReplica := s.disks.find(from.UUID)
		isOnlyCopy := promoted && hasReplica && s.private[share.UUID]
		expected := (s.protected[share.UUID] || isOnlyCopy) && !share.on.down
		if _, assessed := protectionOf(st, share.UUID); expected && !assessed && !s.passProtection(share, st) {
			return fmt.Errorf("a share is not assessed: %s", share)
		}
	}
	return nil
}

// passProtection reports whether the status assesses the promoted relative for which a share has made way.
// If so, that relative must stay assessed from now on.
func (s *sim) passProtection(old volume, st control.Status) bool {
	path, hasMadeWay := s.vacated[old.UUID]
	if !hasMadeWay {
		return false
	}
	heir, exists := s.disks.share(old.on, path)
	if !exists || heir.family != old.family {
		return false
	}
	_, assessed := protectionOf(st, heir.UUID)
	if assessed {
		delete(s.protected, old.UUID)
		s.protected[heir.UUID] = true
	}
	return assessed
}

func protectionOf(st control.Status, share btrfs.UUID) (control.Protection, bool) {
	return last(filter(st.Protection, func(p control.Protection) bool { return p.ShareUUID == share }))
}

// checkSettings checks that the tasks and grants are as the owner left them.
func (s *sim) checkSettings(n *node, st control.Status) {
	for name, want := range n.tasks {
		got, listed := last(filter(st.Send, func(t control.Task) bool { return t.Name == name }))
		if !listed && !want.byHand {
			delete(n.tasks, name)
			continue
		}
		if shown := (taskSetting{TaskSettings: got.TaskSettings}); shown.with(want.TaskSettings) != shown {
			s.fail("a setting changed: %s on %s has %+v, want %+v", name, n.Name(), got.TaskSettings, want.TaskSettings)
		}
	}
	for _, pool := range filter(st.Pools, func(p control.Pool) bool { return p.Self && p.Problem == "" }) {
		shown := map[grantID]grant{}
		for _, g := range pool.ReceivesFrom {
			shown[grantID{pool.Name, g.Appliance}] = grant{*cmp.Or(g.QuotaBytes, new(int64)), *cmp.Or(g.MinKeepSeconds, new(int64))}
		}
		for _, source := range s.members() {
			id := grantID{pool.Name, source.Name()}
			got, isShown := shown[id]
			if isShown && !n.isCovered(id) {
				n.noteReturnGrant(id)
			}
			want, isGiven := n.grantOf(id)
			if source.lost && n.isCovered(id) { // it is listed until it is removed
				continue
			}
			if got != want || isShown != isGiven {
				s.fail("a grant changed: %s has %+v, want %+v", n.Name(), shown, n.grants)
			}
		}
	}
}

func describe(st control.Status) string {
	lines := []string{st.Verdict.Text}
	for _, p := range st.Protection {
		lines = append(lines, fmt.Sprintf("%s:%s (%.4s) is %s", p.Appliance, p.Share, p.ShareUUID, p.State))
	}
	for _, w := range st.Warnings {
		lines = append(lines, fmt.Sprintf("%s: %s %q", w.Code, w.Text, w.Hints))
	}
	for _, t := range st.Send {
		lines = append(lines, fmt.Sprintf("task %s of %s (%.4s) is %s %s", t.Name, t.Share, t.ShareUUID, t.State, t.Reason))
	}
	return strings.Join(lines, "\n  ")
}

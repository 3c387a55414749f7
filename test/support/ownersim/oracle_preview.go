package ownersim

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
)

// checkPreview runs a command after its dry run, brings every place back and lets it run. The settings and the remaining
// history must match the preview, except in the places that it calls unknown.
func (s *sim) checkPreview(c previewed) {
	s.note(c.on, "%s", c.description)
	clear(s.at.tasks) // this check knows their settings better
	s.observe()
	before := filter(s.disks, func(v volume) bool { return !v.isShare() })
	tasks := s.listTasks(s.at)
	preview, err := c.run(dryRun)
	s.must(err)
	p := s.promiseOf(preview, before)
	s.checkGone(p, before)
	if c.deletesNow {
		for _, v := range p.deleted {
			s.condemn(v)
			s.forsake(v.family)
			s.released[v.Origin()] = true
		}
	}
	result, err := c.run(control.Dry{})
	s.must(err)
	if !reflect.DeepEqual(withoutReaches(result), withoutReaches(preview)) {
		s.fail("the result differs from the preview:\n%+v\n%+v", result, preview)
	}
	s.observe()
	if c.deletesNow {
		s.checkRemaining(p, before)
	}
	s.bringBack()
	if !c.deletesNow {
		s.runEverything()
		s.checkRemaining(p, before)
	}
	s.checkPromisedSettings(c, p, tasks)
	s.Tally.add("checked: preview")
}

// withoutReaches returns the shares of a preview without the values that depend on the time of the request.
func withoutReaches(h *control.HistoryChange) []control.ShareHistory {
	if h == nil {
		return nil
	}
	for _, share := range h.Shares {
		for _, p := range filter(share.Places, func(p control.PlaceChange) bool { return p.Settings != nil }) {
			p.Settings.BeforeSeconds = 0
			p.Settings.AfterSeconds = 0
		}
	}
	return h.Shares
}

// runEverything runs every task with a change, because retention acts only then. A place that is full gets the waiting runs.
func (s *sim) runEverything() {
	if s.squeezed == nil {
		s.writeEverywhere(labelFile)
	}
	if err := s.run(s.at, "sync"); s.squeezed == nil {
		s.must(err)
	}
	s.refusal = nil
	s.settle()
}

// shelf is the snapshots of one family in one place: a replica, or those beside the share.
type shelf struct {
	place
	family  int
	isLocal bool
}

func shelfOf(v volume) shelf { return shelf{v.place, v.family, v.Replica == ""} }

// promise is a preview in the terms of the oracle.
type promise struct {
	shares   map[int]control.ShareHistory // by family
	deleted  volumes
	unknown  map[shelf]bool
	settings map[string]control.TaskSettings // by task
}

func (s *sim) promiseOf(preview *control.HistoryChange, snapshots volumes) promise {
	p := promise{shares: map[int]control.ShareHistory{}, unknown: map[shelf]bool{}, settings: map[string]control.TaskSettings{}}
	if preview == nil {
		return p
	}
	for _, change := range preview.Shares {
		share, exists := s.disks.share(s.at, change.Share)
		if !exists {
			s.fail("the preview names the unknown share %q", change.Share)
		}
		p.shares[share.family] = change
		for _, in := range change.Places {
			appliance, pool, _ := strings.Cut(in.Place, ":")
			at := shelf{place{s.node(appliance), pool}, share.family, in.Local}
			p.unknown[at] = in.Unknown
			named := filter(snapshots, func(v volume) bool { return shelfOf(v) == at && slices.Contains(in.Deleted, v.snapshotName()) })
			if len(named) != len(in.Deleted) {
				s.fail("the preview names snapshots that %s lacks: %v", in.Place, in.Deleted)
			}
			p.deleted = append(p.deleted, named...)
			if in.Settings != nil {
				p.settings[in.Settings.Task] = in.Settings.After
			}
			if in.Unknown {
				s.Tally.add("checked: unknown place")
			}
		}
	}
	return p
}

func (p promise) deletes(v volume) bool {
	_, found := p.deleted.find(v.UUID)
	return found
}

// checkGone compares the announced loss of each share with the states that all disks together lose.
func (s *sim) checkGone(p promise, snapshots volumes) {
	for family, change := range p.shares {
		gone := map[btrfs.UUID]bool{}
		unique := map[btrfs.UUID]bool{} // of those, the ones whose files no other snapshot of the share repeats
		remaining := filter(snapshots, func(v volume) bool { return !p.deletes(v) })
		for _, v := range filter(p.deleted, func(v volume) bool { return v.family == family }) {
			if slices.ContainsFunc(remaining, func(other volume) bool { return other.Origin() == v.Origin() }) {
				continue
			}
			gone[v.Origin()] = true
			if !slices.ContainsFunc(remaining, func(other volume) bool { return other.family == family && maps.Equal(other.Files, v.Files) }) {
				unique[v.Origin()] = true
			}
		}
		announced := 0
		if change.Gone != nil {
			announced = int(change.Gone.Snapshots)
			s.Tally.add("checked: lost period")
		}
		if announced < len(unique) || (announced > len(gone) && len(change.Unread) == 0) {
			s.fail("%d states of %q go, but the preview announces %d: %+v", len(gone), change.Share, announced, change)
		}
	}
}

// checkRemaining compares the disks with a promise.
func (s *sim) checkRemaining(p promise, before volumes) {
	s.observe()
	isGone := func(v volume) bool {
		_, exists := s.disks.find(v.UUID)
		return !exists
	}
	for _, v := range before {
		at := shelfOf(v)
		if p.unknown[at] {
			continue
		}
		promised := filter(before, func(other volume) bool { return shelfOf(other) == at && !p.deletes(other) })
		if lost := filter(promised, isGone); len(lost) > s.displaced(at, len(promised), before) {
			s.fail("the preview did not announce the deletion of these snapshots:\n%s", lost)
		}
	}
	if slices.ContainsFunc(p.deleted, func(v volume) bool { return !isGone(v) && s.isLocalPart(shelfOf(v)) }) {
		s.runEverything()
	}
	if staying := filter(p.deleted, func(v volume) bool { return !isGone(v) }); len(staying) > 0 {
		s.fail("the preview announced the deletion of snapshots that stay:\n%s", staying)
	}
}

// isLocalPart reports whether a shelf is beside a nested subvolume. Its task releases a snapshot one run later than the task
// of the share around it.
func (s *sim) isLocalPart(at shelf) bool {
	return at.isLocal && slices.ContainsFunc(s.disks.shares(s.at), func(v volume) bool { return v.family == at.family && s.disks.isNested(v) })
}

// displaced returns how many of the snapshots on a shelf the runs since before may have replaced, as any run does once the
// count of recent snapshots is reached.
func (s *sim) displaced(at shelf, count int, before volumes) int {
	received := filter(s.disks, func(v volume) bool {
		_, existed := before.find(v.UUID)
		return !existed && v.Replica != "" && v.family == at.family
	})
	if at.isLocal { // each task keeps its own newest ones
		replaced := len(received)
		if s.squeezed != nil { // the snapshot of a refused run replaces one too
			replaced = max(replaced, 1)
		}
		if s.isLocalPart(at) {
			replaced++
		}
		return replaced
	}
	added := len(filter(received, func(v volume) bool { return v.place == at.place }))
	for _, t := range s.listTasks(s.at) {
		share, _ := s.disks.share(s.at, t.Share)
		if at == (shelf{place{s.node(t.Target), t.TargetPool}, share.family, false}) && count+added <= countsOf(t.KeepTarget)["last"] {
			return 0
		}
	}
	return added
}

// checkPromisedSettings compares the tasks with the preview and with the owner's wishes. before lists them as they were.
func (s *sim) checkPromisedSettings(c previewed, p promise, before []control.Task) {
	now := s.settingsOfTasks()
	for _, t := range before {
		got, exists := now[t.Name]
		want, isPromised := p.settings[t.Name]
		if !isPromised {
			want = t.TaskSettings
		}
		hasException := s.exceptions[t.Name]
		switch {
		case !exists: // it was archived
		case got != want:
			s.fail("%s has %+v, but the preview said %+v", t.Name, got, want)
		case c.keepsPlaces && s.placeRules[t.Name] && !hasException:
			if !covers(got.KeepTarget, t.KeepTarget) {
				s.fail("a policy shortened the history of the place of %s from %s to %s", t.Name, t.KeepTarget, got.KeepTarget)
			}
		case hasException && c.ofPolicy && !covers(got.KeepTarget, t.KeepTarget):
			s.fail("a policy shortened the history of %s from %s to %s", t.Name, t.KeepTarget, got.KeepTarget)
		case !hasException && c.wants != nil && c.wants(t) && !isRetention(got.KeepTarget, c.rules):
			s.fail("%s has %s, although the owner asked for %s", t.Name, got.KeepTarget, c.rules)
		}
		if hasException && exists && got.KeepTarget != t.KeepTarget {
			s.exceptions[t.Name] = s.isListed(t.Name) // the policy may have caught up with it
		}
	}
}

// noteOwnRules notes that the owner has set the retention of a task. The value of its policy ends an exception.
func (s *sim) noteOwnRules(t control.Task) {
	s.exceptions[t.Name] = t.Policy != "" && s.settingsOfTasks()[t.Name].KeepTarget != s.policyCalled(t.Policy).KeepTarget
}

func (s *sim) policyCalled(name string) control.Policy {
	p, err := call(s.t.Context(), s.at, control.RoutePolicy, name, control.PolicyRequest{})
	s.must(err)
	return p
}

// isListed reports whether the policy of a task lists a retention of its own.
func (s *sim) isListed(task string) bool {
	t, _ := last(filter(s.listTasks(s.at), func(t control.Task) bool { return t.Name == task }))
	isRetention := func(o control.SettingOrigin) bool { return o.Name == "keep there" }
	return slices.ContainsFunc(s.policyCalled(t.Policy).Exceptions, func(e control.Exception) bool {
		return e.Task == task && slices.ContainsFunc(e.Settings, isRetention)
	})
}

func (s *sim) settingsOfTasks() map[string]control.TaskSettings {
	settings := map[string]control.TaskSettings{}
	for _, t := range s.listTasks(s.at) {
		settings[t.Name] = t.TaskSettings
	}
	return settings
}

var retentionRule = regexp.MustCompile(`(\w+)=(\d+)`)

func countsOf(rules string) map[string]int {
	counts := map[string]int{}
	for _, m := range retentionRule.FindAllStringSubmatch(rules, -1) {
		counts[m[1]], _ = strconv.Atoi(m[2]) // the pattern admits only digits
	}
	return counts
}

// covers reports whether no count of rules is lower than that of other.
func covers(rules, other string) bool {
	for name, count := range countsOf(other) {
		if countsOf(rules)[name] < count {
			return false
		}
	}
	return true
}

// isRetention reports whether stored rules are one of historyRules, as the manual expands it.
func isRetention(stored, given string) bool {
	counts := countsOf(stored)
	switch given {
	case "1y":
		return counts["monthly"] == 14 && counts["yearly"] == 1 && counts["last"] == 24
	case "5y":
		return counts["yearly"] == 7 && counts["last"] == 24
	}
	return stored == given
}

package ownersim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// This file runs the histories of Config.Edits. In them, the owner of the first appliance changes what is copied, where
// and how. Nothing fails, so the table of copies may change only as each step says.

const (
	// witness is a share that no step names. A new share must get the same copies.
	witness = "music"
	// mountDelay is how long a simulated daemon may take to see a new disk.
	mountDelay = 10 * time.Second
)

// editing is the oracle's record of such a history.
type editing struct {
	table     copyTable     // after the last step
	everAdded map[cell]bool // all cells that the table has had

	places    []destination   // that the owner can name
	consented map[string]bool // the appliances that the owner has paired with or named
	oldNames  []string        // that renames have freed

	excluded map[btrfs.UUID]bool // from all policies
	optional map[btrfs.UUID]bool // excluded at some time, so "all shares" need not include them

	own     map[cellSetting]bool // the owner has given a copy or its place another value than its policy has
	touched map[cellSetting]bool // a step has named that copy, or with a zero share its place

	visitor      btrfs.UUID // the share on the visiting disk; zero until that is mounted
	wantsVisitor bool       // the owner has protected its pool

	hasStranger, hasVault bool
}

// destination is a place, as a command names it and as the table does.
type destination struct{ name, place string }

type cellSetting struct {
	cell
	flag string
}

// edit is a step of such a history. It returns false if it is impossible.
type edit struct {
	name   string
	weight int
	apply  func(*sim) bool
}

var edits = []edit{
	{"protect some or all", 3, (*sim).editSelection},
	{"protect with a setting", 6, (*sim).editByProtect},
	{"protect --exclude", 2, (*sim).editExclusion},
	{"protect --copies", 1, (*sim).editCount},
	{"edit a setting of a policy", 3, (*sim).editPolicySetting},
	{"edit the exclusions of a policy", 1, (*sim).editPolicyExclusion},
	{"add one task", 1, (*sim).editAddTask},
	{"edit one task", 2, (*sim).editOneTask},
	{"save the form of a task", 1, (*sim).editTaskForm},
	{"save the form of a policy", 1, (*sim).editPolicyForm},
	{"give a share a new name", 2, (*sim).editRename},
	{"add a share", 2, (*sim).editNewShare},
	{"mount a visiting disk", 1, (*sim).editVisitingDisk},
	{"let a new member grant a pool", 2, (*sim).editNewMember},
	{"add an unused vault", 2, (*sim).editAddVault},
	{"remove a place", 1, (*sim).editRemovePlace},
}

func (e edit) String() string { return e.name }

func (e edit) perform(s *sim) {
	if e.apply(s) {
		s.Tally.add(e.name)
	}
}

func (s *sim) setUpEdits() {
	s.at = s.nodes[0]
	holder := s.nodes[1]
	s.pair(s.at, holder)
	s.editing = editing{
		table: copyTable{}, everAdded: map[cell]bool{}, consented: map[string]bool{holder.Name(): true},
		places:   []destination{{holder.Name(), holder.Name() + ":" + Pool}},
		excluded: map[btrfs.UUID]bool{}, optional: map[btrfs.UUID]bool{}, own: map[cellSetting]bool{}, touched: map[cellSetting]bool{},
	}
	shares := []string{firstShare, "docs", witness}
	if s.oneIn(3) {
		shares = append(shares, firstShare+"/raw")
	}
	for _, name := range shares {
		s.must(s.at.Disk(Pool).CreateShare(name))
	}
	s.sleep(reportReuse)
}

func (s *sim) improviseEdits() {
	var choices []edit
	for _, e := range edits {
		choices = append(choices, slices.Repeat([]edit{e}, e.weight)...)
	}
	s.playNew(edits[s.random.IntN(2)]) // most steps need a copy
	for range s.Steps {
		e, _ := pick(s, choices)
		s.playNew(e)
	}
}

// finishEdits checks that nothing changes later, and that no appliance has received a share that was never meant for it.
func (s *sim) finishEdits() {
	s.wait(reconciliation)
	s.expect(scope{})
	for _, n := range s.nodes[1:] {
		received, err := n.Disk(Pool).Dump()
		s.must(err)
		for _, v := range received {
			if v.Replica != "" && !s.everAdded[cell{v.ShareUUID, n.Name() + ":" + Pool}] {
				s.fail("an appliance can read a share that the table never showed there (%s on %s)", v.Replica, n.Name())
			}
		}
	}
}

// expect checks the changes of the table since the last step, and returns them.
func (s *sim) expect(named scope) []string {
	before, after := s.table, s.readTable(s.at)
	if wrong := named.violation(before, after); wrong != "" {
		s.fail("%s\nbefore:\n%safter:\n%s", wrong, before, after)
	}
	s.table = after
	for c := range after {
		s.everAdded[c] = true
	}
	maps.DeleteFunc(s.own, func(key cellSetting, _ bool) bool {
		return after[key.cell].Name == "" || named.passes(key.cell, before, after)
	})
	return named.changesBetween(before, after, s.shareNames())
}

// shareNames returns the present paths of the subvolumes on both disks.
func (s *sim) shareNames() map[btrfs.UUID]string {
	names := map[btrfs.UUID]string{}
	for _, pool := range []string{Pool, USB} {
		all, err := s.at.Disk(pool).Dump()
		s.must(err)
		for _, v := range all {
			names[v.UUID] = v.Path
		}
	}
	return names
}

// request sends a command or its dry run. It returns the changes that the response shows.
type request func(control.Dry) ([]string, error)

// checkEdit sends a command after its dry run. It reports whether the daemon accepted it.
func (s *sim) checkEdit(description string, named scope, send request) bool {
	s.note(s.at, "%s", description)
	preview, dryErr := send(dryRun)
	s.expect(scope{})
	result, err := send(control.Dry{})
	s.sleep(reportReuse)
	if s.oneIn(4) {
		s.wait(reconciliation)
	}
	if (err == nil) != (dryErr == nil) {
		s.fail("only one of a command and its dry run failed (%v; dry run: %v)", err, dryErr)
	}
	if refused, ok := errors.AsType[*problem.Error](err); ok {
		s.note(s.at, "  failed: %v", err)
		s.Tally.add("checked: refused with " + refused.Code)
		s.expect(scope{})
		return false
	}
	s.must(err)
	changes := s.expect(named)
	for source, shown := range map[string][]string{"preview": preview, "result": result} {
		if !slices.Equal(shown, changes) {
			s.fail("the %s differs from the change\nshown:\n%s\nchanged:\n%s", source, strings.Join(shown, "\n"), strings.Join(changes, "\n"))
		}
	}
	s.Tally.add("checked: preview of copies")
	return true
}

// liveShare is a share of the first pool with its parts.
type liveShare struct {
	name string
	id   btrfs.UUID
	tree []btrfs.UUID
}

// liveShares returns the outermost shares, by name.
func (s *sim) liveShares() (shares []liveShare) {
	all, err := s.at.Disk(Pool).Dump()
	s.must(err)
	for _, v := range all {
		if strings.Contains(v.Path, "/") {
			continue
		}
		share := liveShare{name: v.Path, id: v.UUID, tree: []btrfs.UUID{v.UUID}}
		for _, part := range all {
			if isInside(part.Path, v.Path) {
				share.tree = append(share.tree, part.UUID)
			}
		}
		shares = append(shares, share)
	}
	slices.SortFunc(shares, func(a, b liveShare) int { return strings.Compare(a.name, b.name) })
	return shares
}

func (s *sim) liveShare(name string) liveShare {
	share, _ := last(filter(s.liveShares(), func(share liveShare) bool { return share.name == name }))
	return share
}

// pickNamed returns any share but the witness.
func (s *sim) pickNamed() liveShare {
	share, _ := pick(s, filter(s.liveShares(), func(share liveShare) bool { return share.name != witness }))
	return share
}

func (share liveShare) has(c cell) bool { return slices.Contains(share.tree, c.share) }

func (s *sim) listPolicies() []control.Policy {
	policies, err := call(s.t.Context(), s.at, control.RoutePolicies, "", control.None{})
	s.must(err)
	return policies
}

// choosesPlaces reports whether the named policy has a number of copies instead of places. "" stands for any policy.
func (s *sim) choosesPlaces(name string) bool {
	return slices.ContainsFunc(s.listPolicies(), func(p control.Policy) bool { return len(p.To) == 0 && (name == "" || p.Name == name) })
}

func (s *sim) isTrusted(c cell) bool {
	appliance, _, _ := strings.Cut(c.place, ":")
	return s.consented[appliance]
}

func (d destination) String() string { return fmt.Sprintf("--to %q", d.name) }

package ownersim

import (
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
)

// This file has the forms of the command protect in the histories of edits.

// subject is the shares and the place that protect names. Either may be omitted.
type subject struct {
	shares []liveShare
	to     destination
}

func (s *sim) pickSubject() (named subject) {
	for range s.random.IntN(4) - 1 {
		if share := s.pickNamed(); !named.namesShare(cell{share: share.id}) {
			named.shares = append(named.shares, share)
		}
	}
	if s.oneIn(2) {
		named.to, _ = pick(s, s.places)
	}
	return named
}

func (named subject) namesShare(c cell) bool {
	return slices.ContainsFunc(named.shares, func(share liveShare) bool { return share.has(c) })
}

func (named subject) has(c cell) bool {
	return (len(named.shares) == 0 || named.namesShare(c)) && (named.to.name == "" || c.place == named.to.place)
}

func (named subject) request() (req control.Protect) {
	for _, share := range named.shares {
		req.Names = append(req.Names, share.name)
	}
	if named.to.name != "" {
		req.To = []string{named.to.name}
	}
	return req
}

// selection returns the cells that protect may and must add for a subject, when it has no setting.
func (s *sim) selection(named subject) scope {
	all := subject{shares: s.liveShares()}
	// "All shares" means those of the pools that were there when the owner first asked for them.
	includesVisitor := s.wantsVisitor || !s.protectsAll()
	hasPlace := func(c cell) bool {
		return c.place == named.to.place || s.isTrusted(c) || s.table.has(func(other cell) bool { return other.place == c.place })
	}
	sc := scope{mayAdd: func(c cell) bool {
		return named.has(c) && (c.share != s.visitor || includesVisitor) && hasPlace(c) && (named.namesShare(c) || !s.excluded[c.share])
	}}
	for _, share := range all.shares {
		for _, id := range share.tree {
			if c := (cell{id, named.to.place}); c.place != "" && named.has(c) && (named.namesShare(c) || !s.optional[id]) {
				sc.mustAdd = append(sc.mustAdd, c)
			}
		}
	}
	return sc
}

func (s *sim) protectsNothing() bool { return len(s.table) == 0 && len(s.listPolicies()) == 0 }

func (s *sim) protectsAll() bool {
	return slices.ContainsFunc(s.listPolicies(), func(p control.Policy) bool { return len(p.Shares) == 0 })
}

// checkProtect runs protect, and notes the consent that it gives.
func (s *sim) checkProtect(named subject, req control.Protect, options string, sc scope) bool {
	description := fmt.Sprintf("protect %q --to %q %s", req.Names, named.to.name, options)
	hadAll := s.protectsAll()
	isAccepted := s.checkEdit(description, s.withAwaited(sc, named.to), func(dry control.Dry) ([]string, error) {
		req.Dry = dry
		done, err := call(s.t.Context(), s.at, control.RouteProtect, "", req)
		return announcedBy(done.PolicyChange), err
	})
	if isAccepted {
		s.noteNamed(named)
		s.wantsVisitor = s.wantsVisitor || (!s.visitor.IsZero() && !hadAll && s.protectsAll())
	}
	return isAccepted
}

// withAwaited adds the copies that the owner has asked for by their number, and that wait only for the trust that naming a place
// gives. The preview must show them like any others.
func (s *sim) withAwaited(sc scope, to destination) scope {
	if to.name == "" || s.consented[to.name] {
		return sc
	}
	short := map[btrfs.UUID]bool{}
	for _, p := range filter(s.listPolicies(), func(p control.Policy) bool { return len(p.To) == 0 }) {
		for _, goal := range filter(p.Selected, func(goal control.PolicyShare) bool { return int64(len(goal.Targets)) < p.Copies }) {
			for id, name := range s.shareNames() {
				short[id] = short[id] || name == goal.Share
			}
		}
	}
	sc.awaited = func(c cell) bool { return c.place == to.place && short[c.share] }
	return sc
}

func (s *sim) noteNamed(named subject) {
	if named.to.name != "" {
		s.consented[named.to.name] = true
	}
	for _, share := range named.shares {
		for _, id := range share.tree {
			delete(s.excluded, id)
		}
	}
}

func (s *sim) editSelection() bool {
	named := s.pickSubject()
	if len(named.shares) == 0 && named.to.name == "" && !s.visitor.IsZero() { // this command protects every pool
		s.wantsVisitor = true
	}
	return s.checkProtect(named, named.request(), "", s.selection(named))
}

func (s *sim) editByProtect() bool { return s.protectWith(s.pickSubject(), s.pickValue(values)) }

// protectWith expects a setting to add copies only for a named share or place that has none.
func (s *sim) protectWith(named subject, v *value) bool {
	before := s.table
	isFirst := s.protectsNothing()
	selected := s.selection(named)
	isMissing := func(c cell) bool {
		if len(named.shares) > 0 {
			return !before.has(func(other cell) bool { return other.share == c.share && named.has(other) })
		}
		return named.to.name != "" && !before.has(named.has)
	}
	sc := scope{value: v, maySet: named.has, mustSet: named.has, mustAdd: filter(selected.mustAdd, isMissing)}
	for _, share := range named.shares { // a share that has a copy need not get its missing parts
		if before.has(func(c cell) bool { return share.has(c) && named.has(c) }) {
			sc.mustAdd = slices.DeleteFunc(sc.mustAdd, share.has)
		}
	}
	sc.mayAdd = func(c cell) bool { return selected.mayAdd(c) && (isFirst || isMissing(c)) }
	if len(named.shares) == 0 && len(before) == 0 && !isFirst { // a policy that selects nothing may wait for that place
		sc.mustAdd = nil
	}
	req := named.request()
	req.Set = v.patch
	policies := len(s.listPolicies())
	if !s.checkProtect(named, req, v.String(), sc) {
		return false
	}
	if len(s.table) == len(before) && len(before) > 0 && len(s.listPolicies()) > policies {
		s.fail("a setting of existing copies created a policy\n%s", s.table)
	}
	s.noteValue(v, named.has, len(named.shares) > 0 || named.to.name != "")
	if len(named.shares) == 0 && named.to.name != "" {
		s.touched[cellSetting{cell{place: named.to.place}, v.flag}] = true
	}
	return true
}

// noteValue notes that a step other than an edit of a policy has given some cells a value. isSpecific means that it named
// shares or a place.
func (s *sim) noteValue(v *value, named func(cell) bool, isSpecific bool) {
	policies := s.listPolicies()
	for _, c := range filter(s.table.cells(), named) {
		t := s.table[c]
		differs := slices.ContainsFunc(policies, func(p control.Policy) bool { return p.Name == t.Policy && !v.isIn(p.TaskSettings) })
		key := cellSetting{c, v.flag}
		s.own[key] = isSpecific && differs && v.isIn(t.TaskSettings)
		s.touched[key] = s.touched[key] || isSpecific || !v.isIn(t.TaskSettings)
	}
}

func (s *sim) editExclusion() bool {
	share := s.pickNamed()
	before := s.table
	sc := scope{mayRemove: share.has, mustGo: func(c cell) bool { return share.has(c) && before[c].Policy != "" }}
	if s.protectsNothing() {
		all := s.selection(subject{})
		sc.mayAdd = func(c cell) bool { return all.mayAdd(c) && !share.has(c) }
	}
	var req control.Protect
	req.Exclude = []string{share.name}
	if !s.checkProtect(subject{}, req, "--exclude "+share.name, sc) {
		return false
	}
	for _, id := range share.tree {
		s.excluded[id] = true
		s.optional[id] = true
	}
	return true
}

func (s *sim) editCount() bool {
	before := s.table
	sc := s.selection(subject{})
	chosen := filter(before.cells(), func(c cell) bool { return before[c].Policy != "" && s.choosesPlaces(before[c].Policy) })
	sc.mayRemove = func(c cell) bool { return slices.Contains(chosen, c) }
	var req control.Protect
	req.Copies = 1 + s.random.Int64N(2)
	return s.checkProtect(subject{}, req, fmt.Sprint("--copies ", req.Copies), sc)
}

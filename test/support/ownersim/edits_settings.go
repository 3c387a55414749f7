package ownersim

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"btrmesh/mesh/core/control"
)

// This file has the commands and forms for policies and tasks in the histories of edits.

// policyScope returns the cells that a setting of a policy names. The settings of a copy or a place win over it.
func (s *sim) policyScope(p control.Policy, v *value) scope {
	before := s.table
	maySet := func(c cell) bool { return before[c].Policy == p.Name && !s.own[cellSetting{c, v.flag}] }
	follows := func(c cell) bool {
		isTouched := s.touched[cellSetting{c, v.flag}] || s.touched[cellSetting{cell{place: c.place}, v.flag}]
		return maySet(c) && !isTouched && v.agrees(before[c].TaskSettings, p.TaskSettings)
	}
	return scope{value: v, maySet: maySet, mustSet: follows, shortens: true}
}

// notePolicyValue notes that the copies with the new value of their policy may follow it from now on.
func (s *sim) notePolicyValue(p control.Policy, v *value) {
	for c, t := range s.table {
		if t.Policy == p.Name && v.isIn(t.TaskSettings) {
			delete(s.own, cellSetting{c, v.flag})
		}
	}
}

func (s *sim) checkPolicyEdit(req control.SetPolicy, options string, sc scope) bool {
	return s.checkEdit("policy edit "+req.Name+" "+options, sc, func(dry control.Dry) ([]string, error) {
		req.Dry = dry
		done, err := call(s.t.Context(), s.at, control.RoutePolicyEdit, "", req)
		return announcedBy(done), err
	})
}

func (s *sim) editPolicySetting() bool {
	p, ok := pick(s, s.listPolicies())
	v := s.pickValue(values)
	if !ok || !s.checkPolicyEdit(control.SetPolicy{Name: p.Name, Set: v.patch}, v.String(), s.policyScope(p, v)) {
		return false
	}
	s.notePolicyValue(p, v)
	return true
}

func (s *sim) editPolicyExclusion() bool {
	p, ok := pick(s, s.listPolicies())
	share := s.pickNamed()
	before := s.table
	named := func(c cell) bool { return share.has(c) && before[c].Policy == p.Name }
	req := control.SetPolicy{Name: p.Name, Add: control.PolicyEntries{Exclude: []string{share.name}}}
	if !ok || !s.checkPolicyEdit(req, "--exclude "+share.name, scope{mayRemove: named, mustGo: named, mayPass: true}) {
		return false
	}
	for _, id := range share.tree {
		s.optional[id] = true
	}
	return true
}

func (s *sim) editAddTask() bool {
	to, ok := pick(s, s.places)
	if !ok {
		return false
	}
	named := subject{[]liveShare{s.pickNamed()}, to}
	share := named.shares[0]
	req := control.AddTask{
		Share: share.name, To: to.name,
		EverySeconds: 3600,
	}
	sc := s.withAwaited(scope{mayAdd: named.has, mustAdd: []cell{{share.id, to.place}}}, to)
	isAdded := s.checkEdit(fmt.Sprintf("task add %q %s", share.name, to), sc, func(dry control.Dry) ([]string, error) {
		req.Dry = dry
		done, err := call(s.t.Context(), s.at, control.RouteTaskAdd, "", req)
		if err != nil {
			return nil, err
		}
		if !dry.DryRun {
			s.wait(reconciliation)
		}
		return announcedBy(control.PolicyChange{Placed: slices.Concat(done.Placed, placedByTask(done))}), nil
	})
	if !isAdded {
		return false
	}
	s.noteNamed(named)
	return true
}

// placedByTask returns the copies that the preview or the result of a new task names: its own, and those of its parts.
func placedByTask(added control.TaskChange) (placed []control.Placement) {
	if added.Plan != nil {
		planned := added.Plan.Task
		for _, share := range append([]string{planned.Share}, planned.Nested...) {
			placed = append(placed, control.Placement{Share: share, Target: planned.Target + ":" + planned.TargetPool})
		}
		return placed
	}
	for _, t := range append([]control.Task{*added.Task}, added.Nested...) {
		placed = append(placed, control.Placement{Share: t.Share, Target: t.Target + ":" + t.TargetPool})
	}
	return placed
}

// pickCell returns the task of an outermost share other than the witness, and the cells that a value for it names.
func (s *sim) pickCell(v *value) (control.Task, scope, bool) {
	share := s.pickNamed()
	at, ok := pick(s, filter(s.table.cells(), func(c cell) bool { return c.share == share.id }))
	return s.table[at], scope{
		value: v, shortens: true,
		maySet:  func(c cell) bool { return share.has(c) && c.place == at.place },
		mustSet: func(c cell) bool { return c == at },
	}, ok
}

func (s *sim) editOneTask() bool {
	v := s.pickValue(values)
	t, sc, ok := s.pickCell(v)
	set, err := json.Marshal(v.patch)
	s.must(err)
	if !ok || !s.checkEdit(fmt.Sprint("task edit ", t.Name, " ", v), sc, func(dry control.Dry) ([]string, error) {
		done, err := call(s.t.Context(), s.at, control.RouteTaskEdit, t.Name, control.EditTask{Set: set, Dry: dry})
		return announcedBy(control.PolicyChange{History: done.History}), err
	}) {
		return false
	}
	s.noteValue(v, sc.maySet, true)
	return true
}

// openForm opens a form. At times, the owner then changes another setting of all copies before returning to it.
func (s *sim) openForm(path string, v *value) Form {
	browser, ok := s.at.Appliance.(Browser)
	if !ok {
		s.fail("%s has no browser", s.at.Name())
	}
	s.note(s.at, "open %s", path)
	form := browser.OpenForm(path)
	if s.oneIn(2) {
		s.protectWith(subject{}, s.pickValue(slices.DeleteFunc(slices.Clone(values), func(other value) bool { return other.flag == v.flag })))
	}
	return form
}

func (s *sim) checkForm(form Form, sc scope) {
	s.note(s.at, "save the form with %s", sc.value)
	form.Preview(sc.value.flag, sc.value.text)
	s.expect(scope{})
	s.must(form.Save(sc.value.flag, sc.value.text))
	s.sleep(reportReuse)
	s.expect(sc)
}

func (s *sim) editTaskForm() bool {
	v := s.pickValue(typedValues)
	t, sc, ok := s.pickCell(v)
	if !ok || v.isIn(t.TaskSettings) {
		return false
	}
	s.checkForm(s.openForm("/tasks/"+url.PathEscape(t.Name)+"?do=edit", v), sc)
	s.noteValue(v, sc.maySet, true)
	return true
}

func (s *sim) editPolicyForm() bool {
	v := s.pickValue(typedValues)
	p, ok := pick(s, s.listPolicies())
	if !ok || v.isIn(p.TaskSettings) {
		return false
	}
	form := s.openForm("/places?do=edit-policy&policy="+url.QueryEscape(p.Name), v)
	s.checkForm(form, s.policyScope(p, v))
	s.notePolicyValue(p, v)
	return true
}

package ownersim

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
)

// This file has the commands that change or delete history. checkPreview runs each of them after its dry run.

// previewed is a command with a dry run.
type previewed struct {
	on          *node
	description string
	run         func(control.Dry) (*control.HistoryChange, error)

	deletesNow bool // and not in a later run
	ofPolicy   bool // it must leave the owner's exceptions their history
	// keepsPlaces means that it must also do so for the exceptions of places, because it names none.
	keepsPlaces bool
	// wants reports whether a task must have the requested rules afterwards, unless it has an exception. It may be nil.
	wants func(control.Task) bool
	rules string
}

func (s *sim) previewTaskEdit() bool {
	t, ok := s.pickTask()
	if !ok {
		return false
	}
	rules := s.pickRules()
	c := s.taskEdit(t.Name, s.retentionPatch(rules))
	c.rules = rules
	c.wants = func(other control.Task) bool { return other.Name == t.Name }
	delete(s.exceptions, t.Name)
	s.checkPreview(c)
	s.noteOwnRules(t)
	return true
}

// retentionPatch sets the rules of the copies, and at times the count of the local snapshots.
func (s *sim) retentionPatch(rules string) task.Patch {
	patch := task.Patch{KeepTarget: &rules}
	if s.oneIn(3) {
		patch.KeepSource = new(1 + s.random.Int64N(4))
	}
	return patch
}

func (s *sim) taskEdit(name string, patch task.Patch) previewed {
	set, err := json.Marshal(patch)
	s.must(err)
	description := fmt.Sprintf("task edit %s %s", name, set)
	return previewed{on: s.at, description: description, run: func(dry control.Dry) (*control.HistoryChange, error) {
		change, err := call(s.t.Context(), s.at, control.RouteTaskEdit, name, control.EditTask{Set: set, Dry: dry})
		return change.History, err
	}}
}

func (s *sim) previewPolicyEdit() bool {
	t, ok := s.pickTask()
	if !ok || t.Policy == "" {
		return false
	}
	rules := s.pickRules()
	c := s.policyEdit(t.Policy, s.retentionPatch(rules))
	c.rules = rules
	c.wants = func(other control.Task) bool { return other.Policy == t.Policy }
	c.keepsPlaces = true
	s.checkPreview(c)
	return true
}

func (s *sim) policyEdit(name string, patch task.Patch) previewed {
	set, err := json.Marshal(patch)
	s.must(err)
	c := previewed{on: s.at, description: fmt.Sprintf("policy edit %s %s", name, set), ofPolicy: true}
	c.run = func(dry control.Dry) (*control.HistoryChange, error) {
		change, err := call(s.t.Context(), s.at, control.RoutePolicyEdit, "", control.SetPolicy{Name: name, Set: patch, Dry: dry})
		return change.History, err
	}
	return c
}

func (s *sim) previewProtect() bool {
	t, ok := s.pickTask()
	if !ok || t.Policy == "" {
		return false
	}
	to, _ := pick(s, []string{t.Target + ":" + t.TargetPool, t.Target})
	if t.Target == s.at.Name() {
		to = t.Target + ":" + t.TargetPool
	}
	rules := s.pickRules()
	s.checkPreview(previewed{
		on: s.at, description: "protect --to " + to + " --keep-target " + rules, ofPolicy: true, rules: rules,
		wants: func(other control.Task) bool { return other.Policy != "" && other.Target == t.Target },
		run: func(dry control.Dry) (*control.HistoryChange, error) {
			req := control.SetPolicy{To: []string{to}, Set: task.Patch{KeepTarget: &rules}, Dry: dry}
			change, err := call(s.t.Context(), s.at, control.RouteProtect, "", control.Protect{SetPolicy: req})
			return change.History, err
		},
	})
	for _, other := range s.listTasks(s.at) {
		if other.Target == t.Target && other.Policy != "" {
			s.placeRules[other.Name] = other.KeepTarget != s.policyCalled(other.Policy).KeepTarget
		}
	}
	return true
}

var exportedRules = regexp.MustCompile(`(?m)^keep-target = .*`)

// previewApply changes the first retention in the exported configuration.
func (s *sim) previewApply() bool {
	exported, err := call(s.t.Context(), s.at, control.RouteExport, "", control.None{})
	s.must(err)
	at := exportedRules.FindStringIndex(exported)
	if at == nil {
		return false
	}
	edited := exported[:at[0]] + "keep-target = '" + s.pickRules() + "'" + exported[at[1]:]
	hasPolicy := slices.ContainsFunc(s.listTasks(s.at), func(t control.Task) bool { return t.Policy != "" })
	s.checkPreview(previewed{
		on: s.at, description: "apply\n" + edited, ofPolicy: hasPolicy,
		run: func(dry control.Dry) (*control.HistoryChange, error) {
			applied, err := call(s.t.Context(), s.at, control.RouteApply, "", control.Apply{TOML: edited, Dry: dry})
			return applied.History, err
		},
	})
	return true
}

// previewThinning turns thinning on for a place that may be full.
func (s *sim) previewThinning() bool {
	failing, ok := pick(s, s.failingTasks())
	if !ok {
		s.enlargePlaces()
		return false
	}
	patch := task.Patch{WhenFull: new(task.Thin)}
	if failing.Policy != "" && !s.oneIn(3) {
		s.checkPreview(s.policyEdit(failing.Policy, patch))
	} else {
		s.checkPreview(s.taskEdit(failing.Name, patch))
	}
	s.enlargePlaces()
	return true
}

func (s *sim) previewSnapshotDelete() bool {
	t, ok := s.pickTask()
	if !ok {
		return false
	}
	candidates := filter(slices.Concat(s.disks.heldBy(s.at, t.Name), s.replicaOf(t)), func(v volume) bool { return v.reachable() })
	v, ok := pick(s, candidates)
	if !ok {
		return false
	}
	subject := t.Name
	if v.Replica != "" {
		subject = s.disks.address(v)
	}
	s.checkPreview(previewed{
		on: v.on, description: "snapshot delete " + subject + " --before " + v.snapshotName(), deletesNow: true,
		run: func(dry control.Dry) (*control.HistoryChange, error) {
			req := control.DeleteSnapshots{Before: v.snapshotName(), Dry: dry}
			change, err := call(s.t.Context(), v.on, onShare(control.RouteSnapshotDelete), subject, req)
			return change.History, err
		},
	})
	return true
}

func (s *sim) previewReplicaDelete() bool {
	t, ok := s.pickTask()
	if !ok {
		return false
	}
	head, ok := last(s.replicaOf(t))
	if !ok || !head.reachable() {
		return false
	}
	address := s.disks.address(head)
	s.must(s.run(s.at, "task", "disable", t.Name))
	s.checkPreview(previewed{
		on: head.on, description: "replica delete " + address, deletesNow: true,
		run: func(dry control.Dry) (*control.HistoryChange, error) {
			deleted, err := call(s.t.Context(), head.on, control.RouteReplicaDelete, address, control.DeleteReplica{Dry: dry})
			return deleted.History, err
		},
	})
	s.must(s.run(s.at, "task", "enable", t.Name))
	return true
}

func (s *sim) previewForget() bool {
	if len(s.episodeTasks()) == 0 {
		return false
	}
	s.stopProtecting(s.at)
	s.checkPreview(previewed{
		on: s.at, description: "share forget " + s.name, deletesNow: true,
		run: func(dry control.Dry) (*control.HistoryChange, error) {
			forgotten, err := call(s.t.Context(), s.at, control.RouteShareForget, "", control.Forget{Share: s.name, Dry: dry})
			return forgotten.History, err
		},
	})
	return true
}

package advice

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state/task"
)

// ForCause returns the steps that follow from the first copy of p with a cause that another member can end, or nil.
func (a Adviser) ForCause(p health.Protection) hint.List {
	for _, c := range p.AllCopies() {
		switch {
		case c.IsRefusedByHolder():
			return a.ForRefusal(c.Writer)
		case c.Health.Reason == copystate.ReasonSourceOff:
			return a.allOn(p.Share.Appliance, hint.ServiceOn)
		case c.Health.Reason == copystate.ReasonHolderOff:
			return a.allOn(c.ID.Holder, hint.ServiceOn)
		}
	}
	return nil
}

// ForRefusal returns the steps for a task whose holder refuses it. They name no share, so that all its tasks have the same.
func (a Adviser) ForRefusal(t inventory.Task) hint.List {
	allow := hint.PoolAllow.For(t.TargetPool, a.NameOf(t.Share.Appliance))
	cure := hint.Space
	switch {
	case t.Fault.Reason == copystate.ReasonNotGranted:
		cure = allow
	case t.Fault.Quota != "":
		cure = allow.With("--quota", t.Fault.Quota)
	case t.Fault.Reason == copystate.ReasonQuota:
		cure = allow.WithBlank("--quota", "SIZE")
	}
	return hint.List{a.on(t.Target, cure), a.on(t.Share.Appliance, hint.Status).Remark("for the other remedies")}
}

// ForPaused returns the step that resumes a share whose tasks are all disabled.
func (a Adviser) ForPaused(p health.Protection) hint.List {
	t := p.MainTask()
	source, _ := p.Node.Tree().Member(p.Share.Appliance)
	for _, policy := range source.Policies {
		if policy.Name == t.Policy && policy.Disabled {
			return a.allOn(source.ID, hint.PolicyEnable.For(policy.Name))
		}
	}
	return a.allOn(source.ID, hint.TaskEnable.For(leaderOf(t, p.Node).Name))
}

// leaderOf returns the disabled task that a task of a part follows, or else the task itself.
func leaderOf(t inventory.Task, part *sharetree.Share) inventory.Task {
	if t.Scope != task.AsPart || part.Parent == nil {
		return t
	}
	for _, outer := range part.Parent.TasksTo(t.Target) {
		if outer.TargetPool == t.TargetPool && outer.Phase == task.Disabled {
			return leaderOf(outer, part.Parent)
		}
	}
	return t
}

// ForSilentSource returns the steps that bring back the shares of a member that is offline, or nil if no member that is online
// has a copy of one.
func (a Adviser) ForSilentSource(source certs.ID, shares []health.Protection) hint.List {
	var holders []certs.ID
	for _, p := range shares {
		for _, c := range p.Copies {
			if c.State == inventory.Intact && !c.Offline {
				holders = append(holders, c.ID.Holder)
			}
		}
	}
	if len(holders) == 0 {
		return nil
	}
	holder := holders[max(0, slices.Index(holders, a.Me))]
	name := a.NameOf(source)
	return hint.List{
		a.on(holder, step.FailOver(name)).Intro("to use its shares while it is down"),
		a.on(holder, step.InviteSuccessor(name)).Intro("if it is lost, recover it on a successor"),
	}
}

package warning

import (
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// usedByProduct returns the warning about a finding of the kind ByProductChanged. It returns false if a policy has taken
// the subvolume since.
func (svc *Service) usedByProduct(f coverage.Finding) (control.Condition, bool) {
	all := svc.ByProducts()
	i := slices.IndexFunc(all, func(b policy.ByProduct) bool { return b.Share.UUID == f.Other.UUID })
	if i < 0 {
		return control.Condition{}, false
	}
	b := all[i]
	dismissal := f.Dismissal()
	hints := hint.List{
		svc.View.KeepHint(b),
		hint.NoticeDismiss.For(dismissal.Code, dismissal.Subject).Remark("if those files need no copy"),
		excludeHint(b.Policy, f.Other.Address()).Remark("if later files there need none either"),
	}
	c := apiview.ConditionAt(control.Degraded, dismissal.Code, phrase.Of(dismissal.Subject), hints,
		"%s: %s.", apiview.FindingText(f), apiview.SkipReason(b.Reason))
	c.Scope.Evidence = dismissal.Text
	return c, true
}

// excludeHint returns the command that excludes a share, given as POOL:NAME. It repeats the present exclusions, from which
// the web UI fills its form.
func excludeHint(p state.Policy, share string) hint.Hint {
	return hint.PolicyEdit.For(p.Name).With("--exclude", placement.Literal(share))
}

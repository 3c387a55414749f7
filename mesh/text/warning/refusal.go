package warning

import (
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// withRefusals adds the copies that this appliance refuses. If that puts a share at risk, both warnings have one cause.
func (svc *Service) withRefusals(list []control.Condition, me state.Appliance, inv *inventory.Inventory) []control.Condition {
	shares := len(list)
	for _, r := range svc.View.Refusals(inv) {
		isOfShare := func(c control.Condition) bool {
			isSymptom := strings.HasPrefix(c.Code, "share.") && (c.Scope.Symptom || c.Scope.Effect)
			return isSymptom && strings.HasPrefix(c.Subject, r.Source+":") && slices.Contains(c.Scope.Shares, r.Share)
		}
		c := r.Condition
		if i := slices.IndexFunc(list[:shares], isOfShare); i >= 0 {
			list[i].Hints = slices.Concat(c.Hints[:1], list[i].Hints).Unique() // the cure is here
			if common := list[i].Scope.CommonHints; len(common) > 0 {
				list[i].Scope.CommonHints = slices.Concat(c.Hints[:1], common).Unique()
			}
			c.Scope = effectOf(list[i], c.Scope)
			list = append(list, c)
			continue
		}
		c.Scope.CommonHints = c.Hints.Append(hint.NoticeDismiss.For(c.Code).Remark("if you mean to refuse them"))
		c.Hints = append(c.Hints, hint.NoticeDismiss.For(c.Code, c.Subject).Remark("if you mean to refuse it"))
		list = append(list, dismissible(me, c))
	}
	return list
}

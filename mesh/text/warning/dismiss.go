package warning

import (
	"cmp"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// dismissible returns a warning that the owner can dismiss. A dismissed one is a notice.
func dismissible(me state.Appliance, warning control.Condition) control.Condition {
	warning.Scope.Dismissible = true
	notice := warning
	notice.Level = control.Note
	if isDismissed(me, notice) {
		return notice
	}
	return warning
}

func isDismissed(me state.Appliance, c control.Condition) bool {
	return c.Level == control.Note && slices.Contains(me.Dismissed, dismissalOf(c))
}

func dismissalOf(c control.Condition) state.Alert {
	return state.Alert{Code: c.Code, Subject: c.Subject, Text: cmp.Or(phrase.Of(c.Scope.Evidence), c.Text).String()}
}

// WithoutDismissed returns the conditions that the operator has not dismissed.
func (svc *Service) WithoutDismissed(conditions []control.Condition) ([]control.Condition, error) {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	return slices.DeleteFunc(conditions, func(c control.Condition) bool { return isDismissed(me, c) }), err
}

// Notices returns the notices among conditions.
func (svc *Service) Notices(conditions []control.Condition) ([]control.Notice, error) {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	notices := []control.Notice{}
	for _, c := range conditions {
		if c.Level == control.Note || c.Scope.Dismissible {
			notices = append(notices, control.Notice{Condition: c, Dismissed: isDismissed(me, c)})
		}
	}
	return notices, err
}

// Dismiss applies req to the current notices and returns those that it selects.
func (svc *Service) Dismiss(current []control.Notice, req control.DismissNotice) ([]control.Notice, error) {
	selected := seq.Filter(current, func(n control.Notice) bool {
		return n.Code == req.Code && (req.Subject == "" || n.Subject == req.Subject)
	})
	if len(selected) == 0 {
		return nil, problem.Usage("there is no such notice. Most warnings cannot be dismissed.").Hint(hint.NoticeList)
	}
	defer svc.View.Inventory.Expire() // a dismissal can make a share safe
	return selected, svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			for i, n := range selected {
				selected[i].Dismissed = !req.Undo
				isSame := func(d state.Alert) bool { return d.Code == n.Code && d.Subject == n.Subject }
				me.Dismissed = slices.DeleteFunc(me.Dismissed, isSame)
				if !req.Undo {
					me.Dismissed = append(me.Dismissed, dismissalOf(n.Condition))
				}
			}
		})
	})
}

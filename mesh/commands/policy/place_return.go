package policy

import (
	"fmt"
	"slices"

	"btrmesh/mesh/core/setting"
	"btrmesh/state"
	"btrmesh/state/task"
)

// A disk or vault that is removed leaves its policy, but its settings return when the owner protects to it again.

// rememberSettings stores the settings of the leaving pools and vaults, apart from the defaults.
func (r records) rememberSettings(tx *state.Tx, lost leaving) error {
	for _, place := range lost {
		i := slices.IndexFunc(r.policies, func(p state.Policy) bool { return slices.Contains(p.Targets, place) })
		if i < 0 || place.Pool == "" {
			continue
		}
		values := r.places[place].Over(r.policies[i].Settings)
		if err := tx.SetFormerSettings(place, values.Layer(values.Differences(setting.Defaults(false)))); err != nil {
			return err
		}
	}
	return nil
}

// withFormerSettings returns a request for one place that has no copy, completed by the settings that the place had when it was
// removed. It returns any other request as it is.
func (svc *Service) withFormerSettings(r records, req Request) (_ Request, isReturning bool, _ error) {
	if len(req.Targets) != 1 || req.JoinRotation || req.Name != "" || len(r.senders()[req.Targets[0]]) > 0 {
		return req, false, nil
	}
	former, err := state.Read(svc.Store, func(tx *state.Tx) (task.Layer, error) { return tx.FormerSettings(req.Targets[0]) })
	if err != nil {
		return Request{}, false, fmt.Errorf("read the former settings: %w", err)
	}
	if former.Keys == 0 {
		return req, false, nil
	}
	req.Set = req.Set.Apply(former.Values).Layer(former.Keys | req.Set.Keys()).Patch()
	return req, true, nil
}

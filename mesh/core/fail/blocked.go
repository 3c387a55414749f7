package fail

import "btrmesh/mesh/core/control"

// NothingToRecover refuses to take a vault over for a plan that is blocked.
func NothingToRecover(plan control.RecoveryPlan) *control.Error {
	e := control.Errorf(control.CodeRunFailed, "no share can be recovered, so the vault was not taken over.")
	for _, share := range plan.Shares {
		if share.Problem != "" {
			e = e.Fact("%s: %s", share.Share, share.Problem)
		}
	}
	return e
}

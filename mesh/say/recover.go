package say

import (
	"cmp"
	"fmt"
	"strings"

	"btrmesh/mesh/control"
)

// Recovery describes the plan of a recovery.
func (s Style) Recovery(p control.RecoveryPlan) []string {
	lines := []string{"Recovery plan:"}
	if len(p.Shares) == 0 {
		lines = []string{"Nothing to recover. To take over from a lost appliance, first run on each holder of its replicas: " +
			"sudo btrmesh appliance replace OLD NEW"}
	}
	for _, share := range p.Shares {
		text := fmt.Sprintf("restore into %s from %s as of %s, ~%s",
			share.Pool, share.From, s.Moment(share.TakenAt), s.Units.Size(share.EstimateBytes))
		if share.From == "" {
			text = "already in " + share.Pool
		}
		text += "; recreate " + strings.Join(share.Tasks, ", ")
		lines = append(lines, "  "+share.Share+": "+cmp.Or(Prefixed("cannot be recovered: ", share.Problem), text))
	}
	for _, policy := range p.Policies {
		lines = append(lines, "  recreate policy "+policy)
	}
	for _, warning := range p.Warnings {
		lines = append(lines, "  warning: "+warning)
	}
	return lines
}

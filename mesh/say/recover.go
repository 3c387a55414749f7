package say

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/setting"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
)

// Recovery describes the plan of a recovery.
func (s Style) Recovery(p control.RecoveryPlan) []string {
	lines := []string{"Recovery plan:"}
	switch {
	case len(p.Shares) > 0:
	case len(p.Gaps) > 0:
		lines = []string{"Nothing to recover was found in the places that could be searched."}
	case len(p.Warnings) > 0:
		lines = []string{"Nothing to recover."}
	default:
		lines = []string{"Nothing to recover. To take over from a lost appliance, first run on each holder of its replicas: " +
			"sudo btrmesh appliance replace OLD NEW", "To recover from a vault: sudo btrmesh recover --from LOCATION"}
	}
	for _, share := range p.Shares {
		lines = append(lines, "  "+share.Share+": "+cmp.Or(Prefixed("cannot be recovered: ", share.Problem), s.recoveredShare(share)))
	}
	for _, name := range p.Policies {
		line := "  recreate policy " + name
		if i := slices.IndexFunc(p.PolicyRules, func(rule control.Policy) bool { return rule.Name == name }); i >= 0 {
			line += ": " + s.policyRule(p.PolicyRules[i])
		}
		lines = append(lines, line)
	}
	for _, warning := range append(NewerSnapshots(p), p.Warnings...) {
		lines = append(lines, "  warning: "+warning)
	}
	return lines
}

func (s Style) recoveredShare(share control.RecoveredShare) string {
	text := "already in " + share.Pool
	switch {
	case share.From != "":
		text = fmt.Sprintf("restore into %s from %s as of %s, ~%s",
			share.Pool, share.From, s.Moment(share.TakenAt), s.Units.Size(share.EstimateBytes))
	case len(share.Newer) > 0:
		text = fmt.Sprintf("the share in %s is older than snapshot %s on %s", share.Pool, share.Newer[0].Snapshot, share.Newer[0].From)
	}
	return text + Prefixed("; recreate ", strings.Join(share.Tasks, ", "))
}

// policyRule describes everything that a policy does.
func (s Style) policyRule(p control.Policy) string {
	parts := []string{"copy " + Selection(p) + " to " + Targets(p)}
	if p.ReplaceAfterSeconds > 0 {
		parts = append(parts, "replace a target after "+control.Duration(time.Duration(p.ReplaceAfterSeconds)*time.Second))
	}
	for _, one := range setting.All {
		if one.IsSet(p.TaskSettings) {
			parts = append(parts, one.Name+" "+one.Show(p.TaskSettings, s.Units))
		}
	}
	if !p.Enabled {
		parts = append(parts, "disabled")
	}
	return strings.Join(parts, "; ")
}

// NewerSnapshots tells how to get the work that the recovered shares of a plan lack.
func NewerSnapshots(p control.RecoveryPlan) []string {
	var warnings []string
	for _, share := range p.Shares {
		as := strings.ReplaceAll(share.Share, "/", "-") + "-newer" // not inside an enclosing share
		for _, newer := range share.Newer {
			warnings = append(warnings, fmt.Sprintf("%s has work that %s lacks. After the recovery, restore it beside the share: %s",
				newer.From, share.Share,
				shell.Command("sudo btrmesh task restore %s --snapshot %s --as %s", newer.Task, newer.Snapshot, as)))
		}
	}
	return warnings
}

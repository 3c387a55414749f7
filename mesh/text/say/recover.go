package say

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
)

// Recovery describes the plan of a recovery.
func (s Style) Recovery(p control.RecoveryPlan) []string {
	lines := []string{"Recovery plan:"}
	switch {
	case len(p.Shares) > 0, len(p.Adopts) > 0, len(p.Grants) > 0:
	case len(p.Gaps) > 0:
		lines = []string{"Nothing to recover was found in the places that could be searched."}
	case len(p.Warnings) > 0:
		lines = []string{"Nothing to recover."}
	default:
		lines = []string{"Nothing to recover. To take over from a lost appliance, first run on each holder of its replicas: " +
			step.ReplaceAny().String(), step.RecoverFromAny().Intro("To recover from a vault or a backup disk").String()}
	}
	return slices.Concat(lines, s.RestorePlan(p.Restore), s.RecoverySteps(p), recoveryWarnings(p))
}

// RecoverySteps describes what a recovery does besides its RestorePlan, in indented lines.
func (s Style) RecoverySteps(p control.RecoveryPlan) (lines []string) {
	var tasks []string
	for _, share := range p.Shares {
		switch {
		case share.Problem != "":
			lines = append(lines, "  "+share.Share+": cannot be recovered: "+share.Problem)
		case share.From == "":
			lines = append(lines, "  "+share.Share+": "+presentShare(share))
		default:
			tasks = append(tasks, share.Tasks...)
		}
	}
	if len(tasks) > 0 {
		lines = append(lines, "  recreate "+quantity.Count(int64(len(tasks)), "task")+": "+strings.Join(tasks, ", "))
	}
	return append(lines, s.recoveredSettings(p)...)
}

func (s Style) recoveredSettings(p control.RecoveryPlan) (lines []string) {
	for _, disk := range p.Adopts {
		lines = append(lines, "  use the disk at "+disk.Path+" as pool "+disk.Pool+" from now on")
	}
	for _, g := range p.Grants {
		lines = append(lines, "  let "+g.Appliance+" write into "+g.Pool+": "+s.Terms(&g.Grant))
	}
	for _, name := range p.Policies {
		line := "  recreate policy " + name
		if i := slices.IndexFunc(p.PolicyRules, func(rule control.Policy) bool { return rule.Name == name }); i >= 0 {
			line += ": " + s.policyRule(p.PolicyRules[i])
		}
		lines = append(lines, line)
	}
	return lines
}

func recoveryWarnings(p control.RecoveryPlan) (lines []string) {
	for _, warning := range append(NewerSnapshots(p), p.Warnings...) {
		lines = append(lines, "  warning: "+warning)
	}
	return lines
}

// presentShare describes a share that needs no restore.
func presentShare(share control.RecoveredShare) string {
	text := "already in " + share.Pool
	if len(share.Newer) > 0 {
		text = fmt.Sprintf("the share in %s is older than snapshot %s on %s", share.Pool, share.Newer[0].Snapshot, share.Newer[0].From)
	}
	return text + Prefixed("; recreate ", strings.Join(share.Tasks, ", "))
}

// policyRule describes everything that a policy does.
func (s Style) policyRule(p control.Policy) string {
	parts := []string{"copy " + Selection(p) + " to " + s.Targets(p)}
	if p.ReplaceAfterSeconds > 0 {
		parts = append(parts, "replace a target after "+quantity.Duration(time.Duration(p.ReplaceAfterSeconds)*time.Second))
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
		for _, newer := range share.Newer {
			if slices.ContainsFunc(p.Shares, func(outer control.RecoveredShare) bool { return includesNewer(outer, share, newer) }) {
				continue
			}
			as := strings.ReplaceAll(share.Share, "/", "-") + "-" + newer.Snapshot // the name that status suggests
			warnings = append(warnings, fmt.Sprintf("%s has work that %s lacks. After the recovery, restore it beside the share: %s",
				newer.From, share.Share,
				hint.Restore.For(newer.Task).With("--at", newer.Snapshot).With("--as", as)))
		}
	}
	return warnings
}

// includesNewer reports whether the newer snapshot of a part is restored with that of the share outer.
func includesNewer(outer, part control.RecoveredShare, newer control.NewerSnapshot) bool {
	isSame := func(other control.NewerSnapshot) bool { return other.Snapshot == newer.Snapshot }
	return part.PartOf == outer.Share && part.Pool == outer.Pool && slices.ContainsFunc(outer.Newer, isSame)
}

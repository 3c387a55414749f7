package say

import (
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
)

// Recovery describes the plan of a recovery.
func (s Style) Recovery(p control.RecoveryPlan) []phrase.Text {
	lines := []string{"Recovery plan:"}
	switch {
	case len(p.Shares) > 0, len(p.Adopts) > 0, len(p.Grants) > 0, p.Settings != nil:
	case len(p.Gaps) > 0:
		lines = []string{"Nothing to recover was found in the places that could be searched."}
	case len(p.Warnings) > 0:
		lines = []string{"Nothing to recover."}
	default:
		lines = []string{"Nothing to recover. To take over from a lost appliance, first run on each holder of its replicas: " +
			step.ReplaceAny().String(), step.RecoverFromAny().Intro("To recover from a vault or a backup disk").String()}
	}
	return slices.Concat(phrase.Each(lines), phrase.Each(s.RestorePlan(p.Restore)), s.RecoverySteps(p), phrase.Each(recoveryWarnings(p)))
}

// RecoverySteps describes what a recovery does besides its RestorePlan, in indented lines.
func (s Style) RecoverySteps(p control.RecoveryPlan) (lines []phrase.Text) {
	var tasks []string
	for _, share := range p.Shares {
		switch {
		case share.Problem != "":
			lines = append(lines, phrase.Sprintf("  %s: cannot be recovered: %s", share.Share, share.Problem))
		case share.From == "":
			lines = append(lines, phrase.Sprintf("  %s: %s", share.Share, presentShare(share)))
		default:
			tasks = append(tasks, share.Tasks...)
		}
	}
	if len(tasks) > 0 {
		lines = append(lines, phrase.Sprintf("  recreate %s: %s", quantity.Count(int64(len(tasks)), "task"), strings.Join(tasks, ", ")))
	}
	return append(lines, phrase.Each(s.recoveredSettings(p))...)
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
	return append(lines, RecoveredSettings(p.Settings)...)
}

func recoveryWarnings(p control.RecoveryPlan) (lines []string) {
	for _, warning := range append(NewerSnapshots(p), p.Warnings...) {
		lines = append(lines, "  warning: "+warning.String())
	}
	return lines
}

// presentShare describes a share that needs no restore.
func presentShare(share control.RecoveredShare) phrase.Text {
	text := phrase.Sprintf("already in %s", share.Pool)
	if len(share.Newer) > 0 {
		text = phrase.Sprintf("the share in %s is older than snapshot %s on %s",
			share.Pool, phrase.Snapshot(share.Newer[0].Snapshot), phrase.PlaceAt(share.Newer[0].From))
	}
	return phrase.Sprintf("%s%s", text, Prefixed("; recreate ", strings.Join(share.Tasks, ", ")))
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
func NewerSnapshots(p control.RecoveryPlan) hint.List {
	var warnings hint.List
	for _, share := range p.Shares {
		for _, newer := range share.Newer {
			if slices.ContainsFunc(p.Shares, func(outer control.RecoveredShare) bool { return includesNewer(outer, share, newer) }) {
				continue
			}
			as := strings.ReplaceAll(share.Share, "/", "-") + "-" + newer.Snapshot // the name that status suggests
			warnings = append(warnings, hint.Restore.For(newer.Task).With("--at", newer.Snapshot).With("--as", as).
				Introf("%s has work that %s lacks. After the recovery, restore it beside the share", phrase.PlaceAt(newer.From), share.Share))
		}
	}
	return warnings
}

// includesNewer reports whether the newer snapshot of a part is restored with that of the share outer.
func includesNewer(outer, part control.RecoveredShare, newer control.NewerSnapshot) bool {
	isSame := func(other control.NewerSnapshot) bool { return other.Snapshot == newer.Snapshot }
	return part.PartOf == outer.Share && part.Pool == outer.Pool && slices.ContainsFunc(outer.Newer, isSame)
}

package main

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
)

func TestRecoveryResult_Warnings(t *testing.T) {
	const (
		result  = "✓ Recovered 1 share. Replication resumes now."
		planned = "the earlier policy usb is not restored; it has other rules"
		full    = "the first run of docs-usb is full"
		lost    = "docs loses its inode flags"
	)
	plan := control.RecoveryPlan{Warnings: hint.Texts(planned), Shares: []control.RecoveredShare{{Share: "docs", Pool: "tank"}}}
	all := []string{full, planned, lost}
	done := control.Operation{Warning: strings.Join(all, "; "), WarningList: hint.Texts(all...)}
	for name, c := range map[string]struct {
		done control.Operation
		want []string
	}{
		"list":       {done, []string{result, "  warning: " + full, "  warning: " + lost}},
		"no warning": {control.Operation{}, []string{result}},
		"no list":    {control.Operation{Warning: full}, []string{result, "  warning: " + full}},
	} {
		if got := recoveryResult(plan, c.done); !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}

package main

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
)

func TestRecoveryResult_Warnings(t *testing.T) {
	const (
		result  = "✓ Recovered 1 share. Replication resumes now."
		planned = "the earlier policy usb is not restored; it has other rules"
		full    = "the first run of docs-usb is full"
		lost    = "docs loses its inode flags"
		newer   = "usb has work that docs lacks. After the recovery, restore it beside the share: " +
			"sudo btrmesh task restore docs-usb --snapshot 20261123T100000Z --as docs-20261123T100000Z"
	)
	plan := control.RecoveryPlan{Warnings: []string{planned}, Shares: []control.RecoveredShare{{
		Share: "docs", Pool: "tank", Newer: []control.NewerSnapshot{{Snapshot: "20261123T100000Z", From: "usb", Task: "docs-usb"}},
	}}}
	all := []string{full, planned, lost}
	done := control.Operation{Warning: strings.Join(all, "; "), WarningList: all}
	for name, c := range map[string]struct {
		terminal bool
		done     control.Operation
		want     []string
	}{
		"terminal":   {true, done, []string{result, "  warning: " + full, "  warning: " + lost}},
		"no warning": {true, control.Operation{}, []string{result}},
		"no list":    {true, control.Operation{Warning: full}, []string{result, "  warning: " + full}},
		"pipe":       {false, done, []string{result + " Warning: " + done.Warning + "; " + newer}},
	} {
		s := &session{out: screen{terminal: c.terminal}}
		if got := s.recoveryResult(plan, c.done); !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}

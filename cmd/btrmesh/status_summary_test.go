package main

import (
	"fmt"
	"strings"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/state/task"
)

// healthyMesh returns the status of nas-0, each of whose shares has copies in several other pools.
func healthyMesh(members, pools, shares int) control.Status {
	st := control.Status{
		Node:    control.Node{Appliance: "nas-0", ServiceOn: true},
		Verdict: control.Verdict{Text: fmt.Sprintf("all %d replicated shares are safe", shares), WithoutTask: []string{"tank:tmp"}},
		Causes:  []control.Cause{{Level: control.Note, Text: "no alerts are set up.", Hints: hint.Texts("btrmesh alert --help")}},
	}
	for i := range members {
		st.Appliances = append(st.Appliances, control.Appliance{Name: fmt.Sprint("nas-", i), State: control.Online})
	}
	for i := range shares {
		p := control.Protection{Appliance: "nas-0", Pool: "tank", Share: fmt.Sprint("share-", i), State: "safe"}
		for pool := range pools {
			c := control.Copy{Appliance: fmt.Sprint("nas-", i%members), Pool: fmt.Sprint("pool", pool), State: control.CopyIntact}
			c.Health.State = copystate.Current
			p.Copies = append(p.Copies, c)
			st.Send = append(st.Send, control.Task{
				Share: p.Share, Pool: p.Pool, Target: c.Appliance, TargetPool: c.Pool, Enabled: true, State: control.StateOK,
			})
		}
		st.Protection = append(st.Protection, p)
	}
	return st
}

func TestSummary_FitsFortyLines(t *testing.T) {
	s := &session{out: screen{terminal: true, width: 80}}
	for _, c := range []struct {
		members, pools int
		want           string
	}{{2, 1, "nas-1:pool0     100"}, {30, 1, "nas-9:pool0"}, {30, 3, "more: "}} {
		st := healthyMesh(c.members, c.pools, 200)
		if c.pools > 1 {
			st.Protection[199].Copies[0].Health.State = copystate.Unknown
		}
		text := s.summary(st, nil)
		if strings.Count(text, "\n") >= 40 || !strings.HasPrefix(text, "all 200") || !strings.Contains(text, c.want) {
			t.Errorf("%d members with %d pools:\n%s", c.members, c.pools, text)
		}
		if c.pools > 1 && !strings.Contains(text, "1 unknown, 6 ok") {
			t.Errorf("the place with a problem was left out:\n%s", text)
		}
	}
}

func TestShareSummary_OffersProtectionOnlyForAShareThatHasNotMoved(t *testing.T) {
	s := &session{out: screen{terminal: true, width: 80}}
	for phase, want := range map[task.Phase]bool{task.Disabled: true, task.Retired: false, task.HandedOver: false} {
		text := s.shareSummary(control.Status{
			Shares: []control.ShareStatus{{Appliance: "nas-a", Pool: "tank", Share: "photos"}},
			Send:   []control.Task{{Pool: "tank", Share: "photos", Phase: phase, ShareLeft: phase != task.Disabled}},
		})
		if strings.Contains(text, "btrmesh protect") != want {
			t.Errorf("a share whose task is %s:\n%s", phase, text)
		}
	}
}

func TestSummary_HasTheSameWordsInAPipe(t *testing.T) {
	st := control.Status{
		Node:    control.Node{Appliance: "nas-a"},
		Verdict: control.Verdict{Text: "both replicated shares are safe", Headline: "the replicated share is safe"},
	}
	for _, share := range []string{"photos", "photos/raw"} {
		copies := []control.Copy{{Appliance: "nas-a", Pool: "vault/cloud", State: control.CopyIntact}}
		st.Protection = append(st.Protection, control.Protection{Appliance: "nas-a", Pool: "tank", Share: share, Copies: copies})
	}
	st.Protection[1].PartOf = "photos"
	terminal := &session{out: screen{terminal: true, width: 80}}
	terminal.answeredBy(control.Head{Appliance: "nas-a"})
	if text := terminal.summary(st, nil); !strings.HasPrefix(text, st.Verdict.Headline) || !strings.Contains(text, "\n    cloud       1 ") {
		t.Errorf("on a terminal:\n%s", text)
	}
	piped := new(session)
	piped.answeredBy(control.Head{Appliance: "nas-a"})
	if got, want := piped.summary(st, nil), terminal.summary(st, nil); got != want {
		t.Errorf("a pipe gets:\n%s\nwant:\n%s", got, want)
	}
}

func TestSummary_LeavesPassedRecoveryTestsToTheTables(t *testing.T) {
	st := healthyMesh(2, 1, 3)
	st.RecoveryTests = []control.LastRecoveryTest{{Appliance: "nas-1", Pool: "pool0"}}
	s := new(session)
	if text := s.summary(st, nil); strings.Contains(text, "Recovery test") || !strings.Contains(s.overview(st, nil), "Recovery test") {
		t.Errorf("the summary is:\n%s", text)
	}
}

func TestFirstStep_YieldsToARecovery(t *testing.T) {
	st := control.Status{
		Appliances:   []control.Appliance{{}},
		Destinations: []control.Destination{{To: "/mnt/tank", Kind: control.DestinationPool}},
	}
	if steps := firstStep(st); len(steps) != 2 {
		t.Errorf("a new appliance gets the steps %q", steps)
	}
	st.Protection = []control.Protection{{Share: "photos", Appliance: "nas-a"}}
	if steps := firstStep(st); steps != nil {
		t.Errorf("an appliance with the backup disk of another gets the steps %q", steps)
	}
}

func TestSummary_QualifiesSafeWhileThereAreProblems(t *testing.T) {
	const safe = "all 3 replicated shares are safe"
	full := control.Cause{Level: control.Critical, Text: "nas-1:pool0 is full."}
	offline := control.Cause{Level: control.Degraded, Text: "nas-2 is offline."}
	firstCopy := control.Cause{Level: control.Degraded, Text: "a first copy is running.", Expected: true}
	for _, c := range []struct {
		causes []control.Cause
		want   string
	}{
		{nil, safe},
		{[]control.Cause{firstCopy}, safe},
		{[]control.Cause{full}, safe + ", but 1 problem needs attention"},
		{[]control.Cause{full, offline}, safe + ", but 2 problems need attention"},
	} {
		st := healthyMesh(2, 1, 3)
		st.Causes = append(st.Causes, c.causes...)
		s := &session{out: screen{terminal: true, width: 80}}
		if got, _, _ := strings.Cut(s.summary(st, nil), "\n"); got != c.want {
			t.Errorf("the headline is %q, want %q", got, c.want)
		}
	}
}

func TestSummary_CallsARunningFirstCopyPending(t *testing.T) {
	st := healthyMesh(2, 1, 3)
	st.Causes = []control.Cause{{Level: control.Critical, Text: "a first copy is running.", Expected: true}}
	s := &session{out: screen{terminal: true, width: 80}}
	if text := s.summary(st, nil); !strings.Contains(text, "\npending: a first copy is running.") {
		t.Errorf("the summary is:\n%s", text)
	}
}

func TestTargetsCell_NamesLocalPlacesOnlyOnATerminal(t *testing.T) {
	s := &session{out: screen{terminal: true, width: 80}}
	s.answeredBy(control.Head{Appliance: "nas-a"})
	c := s.targetsCell(control.Share{Appliance: "nas-a", ReplicatesTo: []control.ShareTarget{
		{Appliance: "nas-a", Pool: "vault/cloud", State: control.StateOK},
		{Appliance: "nas-a", Pool: "usb", State: control.StateLate},
		{Appliance: "nas-b", Pool: "tank", State: control.StateOK},
	}})
	if c.text != "cloud ok, nas-a:usb late, nas-b ok" || c.raw != "nas-a ok, nas-a late, nas-b ok" {
		t.Errorf("the cell is %+v", c)
	}
}

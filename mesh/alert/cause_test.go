package alert_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// grouped returns a cause that has lasted for an hour, with one warning for each share.
func grouped(code, level string, scope control.Scope, shares ...string) control.Cause {
	c := control.Cause{
		ID: control.CauseID{Code: code, Subject: "nas-b:tank"}, Code: code, Subject: "nas-b:tank", Level: level, Urgent: scope.Urgent,
		Since: time.Now().Add(-time.Hour), Text: phrase.Sprintf("%s of %d.", code, len(shares)), Shares: shares,
	}
	for _, share := range shares {
		scope.Shares = []string{share}
		c.Warnings = append(c.Warnings, control.Condition{Code: code, Subject: share, Level: level, Since: c.Since, Scope: scope})
	}
	if len(shares) == 1 {
		c.Subject = shares[0]
	}
	return c
}

// tellCauses restarts the teller first, so that each step depends on the store alone.
func tellCauses(t *testing.T, previous *alert.Teller, causes ...control.Cause) {
	t.Helper()
	teller := restarted(previous)
	teller.Causes = func() ([]control.Cause, bool) { return causes, false }
	if err := teller.Tell(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestTeller_FollowsACauseWithoutAStorm(t *testing.T) {
	hook := startInbox(t)
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url})
	late := func(level string, shares ...string) control.Cause {
		return grouped("task.late", level, control.Scope{}, shares...)
	}
	tellCauses(t, teller, late(control.Degraded, "a"))
	hook.want(t, `"code":"task.late","subject":"a","level":"degraded"`)
	tellCauses(t, teller, late(control.Degraded, "a", "b", "c"))
	tellCauses(t, teller, late(control.Degraded, "b", "c"))
	hook.want(t)
	tellCauses(t, teller, late(control.Critical, "b", "c"))
	hook.want(t, `"subject":"a","level":"critical"`)
	tellCauses(t, teller, late(control.Degraded, "b"))
	tellCauses(t, teller, late(control.Critical, "b"))
	hook.want(t)
	tellCauses(t, teller)
	hook.want(t, `"over":true,"code":"task.late","subject":"a"`)
}

func TestTeller_ReportsEachFurtherMassChange(t *testing.T) {
	hook := startInbox(t)
	teller := tellerWithStore(t, alert.Config{Ntfy: hook.url})
	var shares []string
	for i := range 1500 {
		shares = append(shares, fmt.Sprint("a-share-with-a-long-name-", i))
	}
	alarm := func(shares ...string) control.Cause {
		return grouped("guard.mass_change", control.Degraded, control.Scope{Incident: true, Urgent: true}, shares...)
	}
	tellCauses(t, teller, alarm(shares...))
	hook.want(t, "of 1500")
	withPart := alarm(append(shares[1:], shares[1]+"/nested")...)
	withPart.Around = map[string][]string{shares[1] + "/nested": {shares[1]}}
	tellCauses(t, teller, withPart)
	hook.want(t)
	tellCauses(t, teller, alarm(shares...)) // the first share was acknowledged and is hit again
	hook.want(t, "of 1500")
	tellCauses(t, teller, alarm(append(shares, "zeugnisse")...))
	hook.want(t, "now also zeugnisse: ")
}

func TestTeller_UrgentAlertHasHighPriority(t *testing.T) {
	url, received := startWebServer(t)
	teller := tellerWithStore(t, alert.Config{Ntfy: url + "/topic"})
	tellCauses(t, teller, grouped("guard.mass_change", control.Degraded, control.Scope{Urgent: true}, "docs"))
	if got := only(t, received).header.Get("Priority"); got != "high" {
		t.Errorf("the priority is %q", got)
	}
}

func TestTeller_ContinuesTheAlertsOfEarlierReleases(t *testing.T) {
	hook := startInbox(t)
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url})
	err := teller.Store.Update(func(tx *state.Tx) error {
		undelivered := state.AlertDelivery{Code: "task.late", Subject: "c", Level: control.Degraded, Text: "c is late.", Pending: []string{"webhook"}}
		if err := tx.PutAlertDelivery(undelivered); err != nil {
			return err
		}
		return errors.Join(putMigrated(tx, "task.late", "a", "a is late."), putMigrated(tx, "task.late", "b", "b is late."))
	})
	if err != nil {
		t.Fatal(err)
	}
	tellCauses(t, teller, grouped("task.late", control.Critical, control.Scope{}, "a", "b", "c"))
	hook.want(t, "problem: c is late.")
	tellCauses(t, teller, grouped("task.late", control.Critical, control.Scope{}, "b"))
	hook.want(t, "resolved: c is late.", "resolved: a is late.")
	tellCauses(t, teller)
	hook.want(t, "resolved: b is late.")
}

func TestTeller_AddRejectsBadInputWithoutQuotingIt(t *testing.T) {
	teller := tellerWithStore(t, alert.Config{})
	const url = "http://127.0.0.1:1/canary"
	for _, req := range []control.AddAlertChannel{
		{Kind: "command", URL: "/bin/canary"},
		{Kind: url},
		{Kind: "ntfy"},
		{Kind: "ntfy", URL: "file:///canary"},
		{Kind: "ntfy", URL: "http://canary"},
		{Kind: "ntfy", URL: url + "%zz"},
		{Kind: "ntfy", URL: url + "\ncanary"},
		{Kind: "ntfy", URL: url + strings.Repeat("x", 3000)},
		{Kind: "ntfy", URL: url, Name: url},
		{Kind: "ntfy", URL: url, Name: "mail"},
		{Kind: "ntfy", URL: url, Password: "canary"},
		{Kind: "gotify", URL: url},
		{Kind: "mail", To: "canary", Server: "smtp://127.0.0.1"},
		{Kind: "mail", To: "me@example.org"},
		{Kind: "mail", To: "me@example.org", Server: "smtp://me:canary@127.0.0.1:port"},
		{Kind: "mail", To: "me@example.org", Server: "smtp://me@127.0.0.1"},
		{Kind: "mail", To: "me@example.org", Server: "smtp://127.0.0.1", Password: "canary"},
	} {
		if _, _, err := teller.Add(req); err == nil || strings.Contains(problem.AsError(err).Text(), "canary") {
			t.Errorf("%+.60v: %v", req, err)
		}
	}
	if channels, err := teller.Channels(); err != nil || len(channels) > 0 {
		t.Errorf("Channels() = %+v, %v", channels, err)
	}
}

func TestTeller_AddedChannelsWorkBesideThoseOfTheFile(t *testing.T) {
	inFile, added := startInbox(t), startInbox(t)
	teller := tellerWithStore(t, alert.Config{Ntfy: inFile.url})
	tell(t, teller, poolFull)
	inFile.want(t, "tank is full.")
	for i, dry := range []bool{true, false, false} {
		c, isNew, err := teller.Add(control.AddAlertChannel{Kind: "ntfy", URL: added.url, DryRun: dry})
		if err != nil || c.Name != "ntfy-1" || isNew != (i < 2) {
			t.Fatalf("attempt %d: %+v, %v, %v", i, c, isNew, err)
		}
	}
	tell(t, teller, poolFull)
	inFile.want(t)
	added.want(t, "tank is full.")

	added.setRefuse(refuseAll)
	tell(t, teller)
	channels, err := teller.Channels()
	want := []control.AlertChannel{
		{Name: "ntfy", Kind: "ntfy", Origin: "file"},
		{Name: "ntfy-1", Kind: "ntfy", Origin: "added", Problem: "the server answered 500 Internal Server Error (1 alert is waiting)"},
	}
	if err != nil || !slices.Equal(channels, want) {
		t.Errorf("Channels() = %v, %v", channels, err)
	}
	if _, err := teller.Remove(control.RemoveAlertChannel{Name: "ntfy"}); err == nil {
		t.Error("removed the channel of the file")
	}
	if _, err := teller.Remove(control.RemoveAlertChannel{Name: "ntfy-1"}); err != nil {
		t.Fatal(err)
	}
	wantNoWarning(t, teller)
}

func TestTeller_AddedMailChannelLogsIn(t *testing.T) {
	const password = "p@ss:/word"
	_, ca := serverTLS(t)
	teller := tellerWithStore(t, alert.Config{CA: ca})
	req := control.AddAlertChannel{Kind: "mail", To: "me@example.org", Server: "smtp://me@" + loginServer(t, password), Password: password}
	if _, _, err := teller.Add(req); err != nil {
		t.Fatal(err)
	}
	if sent, err := teller.Test(t.Context()); err != nil || fmt.Sprint(sent) != "[mail-1]" {
		t.Errorf("Test() = %v, %v", sent, err)
	}
}

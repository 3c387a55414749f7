package alert_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// inbox is a server that records the messages that it accepts.
type inbox struct {
	url string

	mu       sync.Mutex
	refuse   func(w http.ResponseWriter, body string) bool // nil accepts everything
	requests int
	accepted []string
}

func startInbox(t *testing.T) *inbox {
	t.Helper()
	in := new(inbox)
	server := httptest.NewServer(in)
	t.Cleanup(server.Close)
	in.url = server.URL + "/topic"
	return in
}

func (in *inbox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // a short body fails the test's comparison
	in.mu.Lock()
	defer in.mu.Unlock()
	in.requests++
	if in.refuse == nil || !in.refuse(w, string(body)) {
		in.accepted = append(in.accepted, string(body))
	}
}

func (in *inbox) setRefuse(refuse func(w http.ResponseWriter, body string) bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.refuse = refuse
}

// take returns and forgets the accepted messages and the number of requests.
func (in *inbox) take() (accepted []string, requests int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	accepted = in.accepted
	requests = in.requests
	in.accepted = nil
	in.requests = 0
	return accepted, requests
}

// want checks the messages that were accepted since the last call. Each must contain its text.
func (in *inbox) want(t *testing.T, texts ...string) {
	t.Helper()
	got, _ := in.take()
	if !slices.EqualFunc(got, texts, strings.Contains) {
		t.Fatalf("got %d messages, want %d:\n%.2000s\nwant %.2000s", len(got), len(texts), fmt.Sprint(got), fmt.Sprint(texts))
	}
}

func refuseAll(w http.ResponseWriter, _ string) bool {
	w.WriteHeader(http.StatusInternalServerError)
	return true
}

func deletedShares(count int) (conditions []control.Condition, texts []string) {
	for i := range count {
		share := fmt.Sprintf("projects/customer-%04d", i)
		text := share + " was deleted on nas-a. Its replica on nas-b is the only copy that remains."
		conditions = append(conditions, control.Condition{Code: "share.deleted", Subject: share, Level: control.Critical, Text: phrase.Of(text)})
		texts = append(texts, text)
	}
	return conditions, texts
}

// restarted returns a teller that knows only what the previous one stored.
func restarted(previous *alert.Teller) *alert.Teller {
	teller := tellerOf(previous.Config)
	teller.Store = previous.Store
	teller.Log = previous.Log
	return teller
}

func wantWarning(t *testing.T, teller *alert.Teller, text string) {
	t.Helper()
	warning := teller.Failed()
	if warning == nil || !strings.Contains(warning.Text.String(), text) {
		t.Fatalf("Failed() = %+v, want %q", warning, text)
	}
}

func wantNoWarning(t *testing.T, teller *alert.Teller) {
	t.Helper()
	if warning := teller.Failed(); warning != nil {
		t.Fatalf("Failed() = %+v, want nil", warning)
	}
}

func TestTeller_SendsEachOfManyAlertsOnce(t *testing.T) {
	hook := startInbox(t)
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url})
	conditions, texts := deletedShares(500)
	tell(t, teller, conditions...)
	hook.want(t, texts...)

	teller = restarted(teller)
	tell(t, teller, append(conditions, poolFull)...)
	hook.want(t, "problem: tank is full.")
	wantNoWarning(t, teller)

	tell(t, teller, poolFull)
	hook.want(t, texts...)
	tell(t, restarted(teller), poolFull)
	hook.want(t)
}

func TestTeller_SummarizesForPeopleButNotForScripts(t *testing.T) {
	chat := startInbox(t)
	script := filepath.Join(t.TempDir(), "tell")
	text := "#!/bin/sh\nread -r line\necho \"$# $BTRMESH_CODE $BTRMESH_LEVEL $BTRMESH_OVER $line\" >>\"$0.log\"\n"
	if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	teller := tellerWithStore(t, alert.Config{Ntfy: chat.url, Command: script})
	conditions, texts := deletedShares(6)

	tell(t, teller, append(conditions, poolFull)...)
	chat.want(t, "problem: "+texts[0]+" There are 5 more of this kind.", "problem: tank is full.")
	tell(t, teller, poolFull)
	chat.want(t, texts[5])

	var want strings.Builder
	for _, text := range texts {
		want.WriteString("0 share.deleted critical false nas-a: problem: " + text + "\n")
	}
	want.WriteString("0 pool.full critical false nas-a: problem: tank is full.\n")
	for _, text := range texts {
		want.WriteString("0 share.deleted  true nas-a: resolved: " + text + "\n")
	}
	got, err := os.ReadFile(script + ".log")
	if err != nil || string(got) != want.String() {
		t.Errorf("the script got:\n%s%v", got, err)
	}
}

func TestTeller_RetriesPerChannel(t *testing.T) {
	hook := startInbox(t)
	chat := startInbox(t)
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url, Ntfy: chat.url})
	chat.setRefuse(refuseAll)
	tell(t, teller, poolFull)
	tell(t, teller) // the problem ends before the chat has heard of it
	hook.want(t, "problem: tank is full.", "resolved: tank is full.")

	teller = restarted(teller)
	wantWarning(t, teller, "ntfy: 1 alert is waiting")
	chat.setRefuse(nil)
	if _, err := teller.Test(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantWarning(t, teller, "ntfy: 1 alert is waiting")

	tell(t, teller)
	hook.want(t, "this is a test")
	chat.want(t, "this is a test", "problem: tank is full.", "resolved: tank is full.")
	wantNoWarning(t, teller)
}

func TestTeller_WaitsForShortRetryAfter(t *testing.T) {
	hook := startInbox(t)
	chat := startInbox(t)
	var windowEnd time.Time
	var used int
	hook.setRefuse(func(w http.ResponseWriter, _ string) bool { // 5 messages per second
		if time.Now().After(windowEnd) {
			windowEnd = time.Now().Add(time.Second)
			used = 0
		}
		used++
		if used > 5 {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
		}
		return used > 5
	})
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url, Ntfy: chat.url})
	conditions, texts := deletedShares(12)
	tell(t, teller, conditions...)
	got, requests := hook.take()
	if !slices.EqualFunc(got, texts, strings.Contains) || requests > len(texts)+2 {
		t.Errorf("got %d of %d messages in %d requests", len(got), len(texts), requests)
	}
	wantNoWarning(t, teller)
}

func TestTeller_PausesChannelForLongRetryAfter(t *testing.T) {
	hook := startInbox(t)
	hook.setRefuse(func(w http.ResponseWriter, _ string) bool {
		w.Header().Set("Retry-After", "600")
		w.WriteHeader(http.StatusTooManyRequests)
		return true
	})
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url})
	conditions, texts := deletedShares(3)
	tell(t, teller, conditions...)
	tell(t, teller, conditions...)
	if _, requests := hook.take(); requests != 1 {
		t.Errorf("got %d requests, want 1", requests)
	}
	wantWarning(t, teller, "429 Too Many Requests (3 alerts are waiting)")

	other := startInbox(t)
	teller.Webhook = other.url
	tell(t, teller, conditions...)
	other.want(t, texts...)
}

func TestTeller_RejectedMessagesDoNotBlockOthers(t *testing.T) {
	hook := startInbox(t)
	hook.setRefuse(func(w http.ResponseWriter, body string) bool {
		return strings.Contains(body, "customer") && refuseAll(w, body)
	})
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url})
	conditions, _ := deletedShares(5)
	for range 3 {
		tell(t, teller, append(conditions, poolFull)...)
	}
	hook.want(t, "tank is full.")
	wantWarning(t, teller, "5 alerts are waiting")
}

func TestTeller_WarningEndsWithItsCause(t *testing.T) {
	hook := startInbox(t)
	chat := startInbox(t)
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url, Ntfy: chat.url})
	pass := func() {
		conditions := []control.Condition{poolFull}
		if warning := teller.Failed(); warning != nil {
			conditions = append(conditions, *warning)
		}
		tell(t, teller, conditions...)
	}
	chat.setRefuse(refuseAll)
	for range 3 {
		pass()
	}
	hook.want(t, "tank is full.", "problem: alerts cannot be delivered: ntfy")

	chat.setRefuse(func(w http.ResponseWriter, body string) bool {
		return strings.Contains(body, "resolved") && refuseAll(w, body)
	})
	for range 4 {
		pass()
		wantNoWarning(t, teller)
	}
	hook.want(t, "resolved: alerts cannot be delivered.")
}

func TestTeller_DeliversWithoutStore(t *testing.T) {
	hook := startInbox(t)
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url})
	if err := teller.Store.Close(); err != nil {
		t.Fatal(err)
	}
	conditions, texts := deletedShares(2)
	teller.Conditions = func() []control.Condition { return conditions }
	for range 2 {
		if err := teller.Tell(t.Context()); err == nil {
			t.Error("Tell did not report the store's failure")
		}
	}
	hook.want(t, texts...)
	wantWarning(t, teller, "cannot be recorded")
}

// putMigrated stores an open alert as the migration of the state does.
func putMigrated(tx *state.Tx, code, subject, text string) error {
	return tx.PutAlertDelivery(state.AlertDelivery{
		Code: code, Subject: subject, Level: control.Degraded, Text: text, Raised: time.Now(), Told: []string{state.AllChannels},
	})
}

func TestTeller_ContinuesAlertsOfEarlierRelease(t *testing.T) {
	hook := startInbox(t)
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url})
	err := teller.Store.Update(func(tx *state.Tx) error {
		return errors.Join(putMigrated(tx, poolFull.Code, "", poolFull.Text.String()), putMigrated(tx, "task.late", "vm", "vm is late."))
	})
	if err != nil {
		t.Fatal(err)
	}
	tell(t, teller, poolFull)
	hook.want(t, "resolved: vm is late.")
	tell(t, restarted(teller), poolFull)
	hook.want(t)
	tell(t, restarted(teller))
	hook.want(t, "resolved: tank is full.")
}

func TestTeller_QuietPassWritesNothing(t *testing.T) {
	hook := startInbox(t)
	chat := startInbox(t)
	chat.setRefuse(refuseAll)
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url, Ntfy: chat.url})
	tell(t, teller, poolFull)
	before := teller.Store.Updates()
	tell(t, teller, poolFull)
	if writes := teller.Store.Updates() - before; writes != 0 {
		t.Errorf("%d writes would keep the disk spinning", writes)
	}
}

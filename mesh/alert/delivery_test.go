package alert_test

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

type request struct {
	header http.Header
	body   string
}

// startWebServer starts a server that records requests. A few paths simulate faults.
func startWebServer(t *testing.T) (url string, received <-chan request) {
	t.Helper()
	requests := make(chan request, 100)
	mux := http.NewServeMux()
	mux.Handle("/301", http.RedirectHandler("/", http.StatusMovedPermanently))
	mux.Handle("/308", http.RedirectHandler("/", http.StatusPermanentRedirect))
	mux.Handle("/404", http.NotFoundHandler())
	mux.HandleFunc("/unknown", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "OK (not found)") })
	mux.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- request{r.Header, string(body)}
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL, requests
}

// only returns the single request that has arrived.
func only(t *testing.T, received <-chan request) request {
	t.Helper()
	if len(received) != 1 {
		t.Fatalf("got %d requests, want 1", len(received))
	}
	return <-received
}

func tellerWithStore(t *testing.T, c alert.Config) *alert.Teller {
	t.Helper()
	teller, dir := tellerOf(c), t.TempDir()
	teller.Log = slog.New(slog.DiscardHandler)
	store, _, err := state.Open(filepath.Join(dir, "state"), filepath.Join(dir, "mirror"), teller.Log)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	err = store.Update(func(tx *state.Tx) error { return tx.PutAppliance(state.Appliance{ID: [32]byte{1}, Name: "nas-a"}) })
	if err != nil {
		t.Fatal(err)
	}
	teller.Store = store
	return teller
}

var poolFull = control.Condition{Code: "pool.full", Level: control.Critical, Text: "tank is full."}

func tell(t *testing.T, teller *alert.Teller, conditions ...control.Condition) {
	t.Helper()
	teller.Conditions = func() []control.Condition { return conditions }
	if err := teller.Tell(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestWebhook_Redirects(t *testing.T) {
	url, received := startWebServer(t)
	if _, err := tellerOf(alert.Config{Webhook: url + "/301"}).Test(t.Context()); err == nil {
		t.Fatal("a redirect that drops the body counted as a delivery")
	}
	_, err := tellerOf(alert.Config{Webhook: url + "/308"}).Test(t.Context())
	if body := only(t, received).body; err != nil || !strings.Contains(body, "this is a test") {
		t.Errorf("after 308: %q, %v", body, err)
	}
}

func TestHeartbeat_FailureIsWarning(t *testing.T) {
	url, _ := startWebServer(t)
	for path, fails := range map[string]bool{"/301": false, "/404": true, "/unknown": true} {
		teller := tellerWithStore(t, alert.Config{Heartbeat: url + path})
		tell(t, teller)
		if warning := teller.Failed(); (warning != nil) != fails {
			t.Errorf("%s: Failed() = %v", path, warning)
		}
		if _, err := teller.Test(t.Context()); (err != nil) != fails {
			t.Errorf("%s: Test() = %v", path, err)
		}
	}
}

func TestTeller_OneFailedChannelIsWarning(t *testing.T) {
	url, received := startWebServer(t)
	teller := tellerWithStore(t, alert.Config{Command: "/bin/false", Webhook: url})
	tell(t, teller, poolFull)
	tell(t, teller, poolFull)
	only(t, received)
	if warning := teller.Failed(); warning == nil || !strings.Contains(warning.Text.String(), "command") {
		t.Errorf("Failed() = %v", warning)
	}
	if delivered, err := teller.Test(t.Context()); err == nil || len(delivered) != 1 {
		t.Errorf("Test() = %q, %v", delivered, err)
	}
}

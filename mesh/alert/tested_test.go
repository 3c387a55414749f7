package alert_test

import (
	"net/http"
	"testing"

	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
)

func TestTeller_ChangedChannelIsUntested(t *testing.T) {
	hook := startInbox(t)
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url, Heartbeat: hook.url})
	if _, err := teller.Test(t.Context()); err != nil {
		t.Fatal(err)
	}
	teller.Config.Webhook += "/other"
	channels, err := teller.Channels()
	if err != nil || len(channels) != 2 {
		t.Fatal(channels, err)
	}
	for _, c := range channels {
		if c.TestedAt.IsZero() != (c.Kind == "webhook") {
			t.Errorf("only the changed webhook should be untested: %+v", c)
		}
	}
}

func TestTeller_FailedChannelStaysFailedWhenAnotherIsAdded(t *testing.T) {
	hook := startInbox(t)
	hook.setRefuse(func(w http.ResponseWriter, _ string) bool {
		w.WriteHeader(http.StatusForbidden)
		return true
	})
	teller := tellerWithStore(t, alert.Config{Webhook: hook.url})
	if _, err := teller.Test(t.Context()); err == nil {
		t.Fatal("the test passed")
	}
	if _, _, err := teller.Add(control.AddAlertChannel{Kind: "ntfy", URL: hook.url}); err != nil {
		t.Fatal(err)
	}
	teller.Config.Heartbeat = hook.url
	channels, err := teller.Channels()
	if err != nil || len(channels) != 3 {
		t.Fatal(channels, err)
	}
	for _, c := range channels {
		if (c.Problem != "") != (c.Kind == "webhook") {
			t.Errorf("only the webhook has failed: %+v", c)
		}
	}
}

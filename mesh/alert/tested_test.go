package alert_test

import (
	"testing"

	"btrmesh/mesh/alert"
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

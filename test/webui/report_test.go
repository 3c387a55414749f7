package webui

import (
	"net/url"
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestWeb_TurnsOnAndSendsAReport(t *testing.T) {
	meshtest.WithAlerts(t, func(a *meshtest.Member, _ *meshtest.ConfigCheck, receiver *meshtest.AlertReceiver) {
		user := a.Browse()
		user.Does("/alerts", "set-report", url.Values{"channel": {"webhook"}, "report": {"weekly"}})
		user.WantText("/alerts", "with a weekly report")
		user.Does("/alerts", "send-report", url.Values{})
		receiver.Mu.Lock()
		defer receiver.Mu.Unlock()
		if len(receiver.Messages) != 1 || receiver.Messages[0].Code != "report" {
			a.T.Errorf("the messages are %+v", receiver.Messages)
		}
	})
}

package monitor

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:long
func TestReport_ArrivesDailyWhenAllIsWell(t *testing.T) {
	meshtest.WithAlerts(t, func(a *meshtest.Member, check *meshtest.ConfigCheck, receiver *meshtest.AlertReceiver) {
		_, err := a.SetAlertReport(a.Ctx(), control.SetAlertReport{Name: "webhook", Report: control.ReportDaily})
		a.Check(err)
		for day := range 2 {
			if alerts, _ := during(receiver, 24*time.Hour); len(alerts) != 1 || alerts[0] != " report" {
				a.T.Fatalf("on day %d, the messages are %q", day, alerts)
			}
			a.Restart()
		}

		check.Condition.Store(&control.Condition{Code: "config.test", Level: control.Degraded, Text: "the settings are wrong."})
		during(receiver, time.Minute)
		_, err = a.SendAlertReport(a.Ctx(), control.None{})
		a.Check(err)
		receiver.Mu.Lock()
		defer receiver.Mu.Unlock()
		if body := receiver.Messages[0].Body(); !strings.Contains(body, "1 open problem") || !strings.Contains(body, "the settings are wrong.") {
			a.T.Errorf("the report is\n%s", body)
		}
	})
}

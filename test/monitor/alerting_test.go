package monitor

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// during lets time pass and returns the alerts and the number of heartbeats that arrived meanwhile.
func during(r *meshtest.AlertReceiver, d time.Duration) (alerts []string, heartbeats int) {
	time.Sleep(d)
	synctest.Wait()
	r.Mu.Lock()
	defer r.Mu.Unlock()
	for _, m := range r.Messages {
		if m.Over {
			alerts = append(alerts, "resolved "+m.Code)
		} else {
			alerts = append(alerts, m.Level+" "+m.Code)
		}
	}
	heartbeats = r.Heartbeats
	r.Messages = nil
	r.Heartbeats = 0
	return alerts, heartbeats
}

// hang blocks every check of the appliance until resume is called.
func hang(c *meshtest.ConfigCheck) (resume func()) {
	resumed := make(chan struct{})
	c.Resumed.Store(&resumed)
	return sync.OnceFunc(func() { close(resumed) })
}

func TestAlerts_HungCheckIsReportedAndStopsHeartbeat(t *testing.T) {
	meshtest.WithAlerts(t, func(a *meshtest.Member, check *meshtest.ConfigCheck, receiver *meshtest.AlertReceiver) {
		if alerts, heartbeats := during(receiver, 10*time.Minute); len(alerts) > 0 || heartbeats != 10 {
			a.T.Fatalf("while healthy: %q and %d heartbeats", alerts, heartbeats)
		}
		resume := hang(check)
		defer resume()
		if alerts, _ := during(receiver, 5*time.Minute); !slices.Equal(alerts, []string{"critical monitor.failed"}) {
			a.T.Errorf("after the check hung: %q", alerts)
		}
		if alerts, heartbeats := during(receiver, time.Hour); len(alerts) > 0 || heartbeats > 0 {
			a.T.Errorf("while the check hangs: %q and %d heartbeats", alerts, heartbeats)
		}
		resume()
		alerts, heartbeats := during(receiver, 2*time.Minute)
		if !slices.Equal(alerts, []string{"resolved monitor.failed"}) || heartbeats == 0 {
			a.T.Errorf("after the check resumed: %q and %d heartbeats", alerts, heartbeats)
		}
	})
}

//test:race
func TestAlerts_NothingIsResolvedBeforeTheFirstCheck(t *testing.T) {
	meshtest.WithAlerts(t, func(a *meshtest.Member, check *meshtest.ConfigCheck, receiver *meshtest.AlertReceiver) {
		check.Condition.Store(&control.Condition{Code: "config.invalid", Level: control.Degraded, Text: "the configuration is invalid."})
		if alerts, _ := during(receiver, 10*time.Minute); !slices.Equal(alerts, []string{"degraded config.invalid"}) {
			a.T.Fatalf("before the restart: %q", alerts)
		}
		a.Halt()
		check.Condition.Store(nil)
		defer hang(check)()
		a.Start()
		alerts, heartbeats := during(receiver, 10*time.Minute)
		if !slices.Equal(alerts, []string{"critical monitor.failed"}) || heartbeats > 0 {
			a.T.Errorf("after the restart: %q and %d heartbeats", alerts, heartbeats)
		}
	})
}

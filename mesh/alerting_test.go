package mesh

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/mesh/alert"
	"btrmesh/mesh/control"
)

// alertReceiver is a server that receives an appliance's webhook and heartbeat. It runs outside virtual time.
type alertReceiver struct {
	mu         sync.Mutex
	messages   []alert.Message
	heartbeats int
}

func (r *alertReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if request.Method == http.MethodGet {
		r.heartbeats++
		return
	}
	var m alert.Message
	if err := json.NewDecoder(request.Body).Decode(&m); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	r.messages = append(r.messages, m)
}

// during lets time pass and returns the alerts and the number of heartbeats that arrived meanwhile.
func (r *alertReceiver) during(d time.Duration) (alerts []string, heartbeats int) {
	time.Sleep(d)
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.messages {
		if m.Over {
			alerts = append(alerts, "resolved "+m.Code)
		} else {
			alerts = append(alerts, m.Level+" "+m.Code)
		}
	}
	heartbeats = r.heartbeats
	r.messages = nil
	r.heartbeats = 0
	return alerts, heartbeats
}

// withAlerts runs a test with one appliance that reports to a receiver.
func withAlerts(t *testing.T, test func(a *member, receiver *alertReceiver)) {
	t.Helper()
	skipIfRace(t) // the tests also reconfigure an appliance while it is idle, which the detector cannot know
	receiver := new(alertReceiver)
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	withCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		a.alerts.Config = alert.Config{Webhook: server.URL, Heartbeat: server.URL}
		test(a, receiver)
	})
}

// hangChecks blocks every check of the appliance until resume is called.
func (m *member) hangChecks() (resume func()) {
	resumed := make(chan struct{})
	m.cfg.Noted = func() *control.Condition {
		<-resumed
		return nil
	}
	return sync.OnceFunc(func() { close(resumed) })
}

func TestAlerts_HungCheckIsReportedAndStopsHeartbeat(t *testing.T) {
	withAlerts(t, func(a *member, receiver *alertReceiver) {
		if alerts, heartbeats := receiver.during(10 * time.Minute); len(alerts) > 0 || heartbeats != 10 {
			a.t.Fatalf("while healthy: %q and %d heartbeats", alerts, heartbeats)
		}
		resume := a.hangChecks()
		defer resume()
		if alerts, _ := receiver.during(5 * time.Minute); !slices.Equal(alerts, []string{"critical monitor.failed"}) {
			a.t.Errorf("after the check hung: %q", alerts)
		}
		if alerts, heartbeats := receiver.during(time.Hour); len(alerts) > 0 || heartbeats > 0 {
			a.t.Errorf("while the check hangs: %q and %d heartbeats", alerts, heartbeats)
		}
		resume()
		if alerts, heartbeats := receiver.during(2 * time.Minute); !slices.Equal(alerts, []string{"resolved monitor.failed"}) || heartbeats == 0 {
			a.t.Errorf("after the check resumed: %q and %d heartbeats", alerts, heartbeats)
		}
	})
}

func TestAlerts_NothingIsResolvedBeforeTheFirstCheck(t *testing.T) {
	withAlerts(t, func(a *member, receiver *alertReceiver) {
		a.cfg.Noted = func() *control.Condition {
			return &control.Condition{Code: "config.invalid", Level: control.Degraded, Text: "the configuration is invalid."}
		}
		if alerts, _ := receiver.during(10 * time.Minute); !slices.Equal(alerts, []string{"degraded config.invalid"}) {
			a.t.Fatalf("before the restart: %q", alerts)
		}
		config := a.alerts.Config
		a.restart()
		a.alerts.Config = config
		defer a.hangChecks()()
		if alerts, heartbeats := receiver.during(10 * time.Minute); !slices.Equal(alerts, []string{"critical monitor.failed"}) || heartbeats > 0 {
			a.t.Errorf("after the restart: %q and %d heartbeats", alerts, heartbeats)
		}
	})
}

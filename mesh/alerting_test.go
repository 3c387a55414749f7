package mesh

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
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

// configCheck is the part of an appliance's checks that a test controls. It is safe for concurrent use.
type configCheck struct {
	condition atomic.Pointer[control.Condition]
	resumed   atomic.Pointer[chan struct{}] // nil until the first hang
}

func (c *configCheck) run() *control.Condition {
	if resumed := c.resumed.Load(); resumed != nil {
		<-*resumed
	}
	return c.condition.Load()
}

// hang blocks every check of the appliance until resume is called.
func (c *configCheck) hang() (resume func()) {
	resumed := make(chan struct{})
	c.resumed.Store(&resumed)
	return sync.OnceFunc(func() { close(resumed) })
}

// withAlerts runs a test with one appliance that reports to a receiver.
func withAlerts(t *testing.T, test func(a *member, check *configCheck, receiver *alertReceiver)) {
	t.Helper()
	receiver := new(alertReceiver)
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	withCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		check := new(configCheck)
		a.configure = func(cfg *Config) {
			cfg.Alerts = alert.Config{Webhook: server.URL, Heartbeat: server.URL}
			cfg.Noted = check.run
		}
		a.restart()
		test(a, check, receiver)
	})
}

func TestAlerts_HungCheckIsReportedAndStopsHeartbeat(t *testing.T) {
	withAlerts(t, func(a *member, check *configCheck, receiver *alertReceiver) {
		if alerts, heartbeats := receiver.during(10 * time.Minute); len(alerts) > 0 || heartbeats != 10 {
			a.t.Fatalf("while healthy: %q and %d heartbeats", alerts, heartbeats)
		}
		resume := check.hang()
		defer resume()
		if alerts, _ := receiver.during(5 * time.Minute); !slices.Equal(alerts, []string{"critical monitor.failed"}) {
			a.t.Errorf("after the check hung: %q", alerts)
		}
		if alerts, heartbeats := receiver.during(time.Hour); len(alerts) > 0 || heartbeats > 0 {
			a.t.Errorf("while the check hangs: %q and %d heartbeats", alerts, heartbeats)
		}
		resume()
		alerts, heartbeats := receiver.during(2 * time.Minute)
		if !slices.Equal(alerts, []string{"resolved monitor.failed"}) || heartbeats == 0 {
			a.t.Errorf("after the check resumed: %q and %d heartbeats", alerts, heartbeats)
		}
	})
}

func TestAlerts_NothingIsResolvedBeforeTheFirstCheck(t *testing.T) {
	withAlerts(t, func(a *member, check *configCheck, receiver *alertReceiver) {
		check.condition.Store(&control.Condition{Code: "config.invalid", Level: control.Degraded, Text: "the configuration is invalid."})
		if alerts, _ := receiver.during(10 * time.Minute); !slices.Equal(alerts, []string{"degraded config.invalid"}) {
			a.t.Fatalf("before the restart: %q", alerts)
		}
		a.halt()
		check.condition.Store(nil)
		defer check.hang()()
		a.start()
		alerts, heartbeats := receiver.during(10 * time.Minute)
		if !slices.Equal(alerts, []string{"critical monitor.failed"}) || heartbeats > 0 {
			a.t.Errorf("after the restart: %q and %d heartbeats", alerts, heartbeats)
		}
	})
}

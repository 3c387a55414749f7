package meshtest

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

	"btrmesh/mesh"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
)

// AlertReceiver is a server that receives an appliance's webhook and heartbeat. It runs outside virtual time.
type AlertReceiver struct {
	Mu         sync.Mutex
	Messages   []alert.Message
	Heartbeats int
}

func (r *AlertReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	if request.Method == http.MethodGet {
		r.Heartbeats++
		return
	}
	var m alert.Message
	if err := json.NewDecoder(request.Body).Decode(&m); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	r.Messages = append(r.Messages, m)
}

// ConfigCheck is the part of an appliance's checks that a test controls. It is safe for concurrent use.
type ConfigCheck struct {
	Condition atomic.Pointer[control.Condition]
	Resumed   atomic.Pointer[chan struct{}] // nil until the first hang
}

func (c *ConfigCheck) run() *control.Condition {
	if resumed := c.Resumed.Load(); resumed != nil {
		<-*resumed
	}
	return c.Condition.Load()
}

// WithAlerts runs a test with one appliance that reports to a receiver.
func WithAlerts(t *testing.T, test func(a *Member, check *ConfigCheck, receiver *AlertReceiver)) {
	t.Helper()
	receiver := new(AlertReceiver)
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	WithCluster(t, 1, func(f *Cluster) {
		a := f.Nodes[0]
		check := new(ConfigCheck)
		a.Configure = func(cfg *mesh.Config) {
			cfg.Alerts = alert.Config{Webhook: server.URL, Heartbeat: server.URL}
			cfg.Noted = check.run
		}
		a.Restart()
		test(a, check, receiver)
	})
}

// AlertMesh is a mesh of three appliances, each with a webhook that was added by a command.
type AlertMesh struct {
	*Cluster
	A, B, C  *Member
	receiver *AlertReceiver
	URL      string
}

func WithAlertMesh(t *testing.T, test func(m *AlertMesh)) {
	t.Helper()
	withAlertMesh(t, 3, test)
}

// WithAlertPair is like WithAlertMesh, without C.
func WithAlertPair(t *testing.T, test func(m *AlertMesh)) {
	t.Helper()
	withAlertMesh(t, 2, test)
}

func withAlertMesh(t *testing.T, size int, test func(m *AlertMesh)) {
	t.Helper()
	SkipIfRace(t)
	receiver := new(AlertReceiver)
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	WithUncheckedCluster(t, size, func(f *Cluster) {
		m := &AlertMesh{Cluster: f, A: f.Nodes[0], B: f.Nodes[1], receiver: receiver, URL: server.URL + "/canary"}
		PairNodes(m.A, m.B)
		if size > 2 {
			m.C = f.Nodes[2]
			PairNodes(m.A, m.C)
		}
		for _, n := range f.Nodes {
			_, err := n.AddAlertChannel(n.Ctx(), control.AddAlertChannel{Kind: "webhook", URL: m.URL})
			n.Check(err)
		}
		time.Sleep(10 * time.Second)
		test(m)
	})
}

// WantAlerts lets time pass and checks what arrived meanwhile, as "APPLIANCE LEVEL CODE" in any order.
func (m *AlertMesh) WantAlerts(d time.Duration, want ...string) []alert.Message {
	m.T.Helper()
	time.Sleep(d)
	synctest.Wait()
	m.receiver.Mu.Lock()
	messages := m.receiver.Messages
	m.receiver.Messages = nil
	m.receiver.Mu.Unlock()
	var got []string
	for _, one := range messages {
		level := one.Level
		if one.Over {
			level = "resolved"
		}
		got = append(got, one.Appliance+" "+level+" "+one.Code)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		m.T.Fatalf("alerts are %q, want %q:\n%+v", got, want, messages)
	}
	return messages
}

// DiscardAlerts forgets the alerts that have arrived.
func (m *AlertMesh) DiscardAlerts() {
	synctest.Wait()
	m.receiver.Mu.Lock()
	defer m.receiver.Mu.Unlock()
	m.receiver.Messages = nil
}

// OnlyCause returns the one cause of m that is not a notice.
func (m *Member) OnlyCause(code string, shares int) control.Cause {
	m.T.Helper()
	causes := slices.DeleteFunc(m.Overview().Causes, func(c control.Cause) bool { return c.Level == control.Note })
	if len(causes) != 1 || causes[0].Code != code || len(causes[0].Shares) != shares {
		m.T.Fatalf("%s: causes are %+v, want %s with %d shares", m.Name, causes, code, shares)
	}
	return causes[0]
}

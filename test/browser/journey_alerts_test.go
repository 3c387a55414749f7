//go:build root

package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const testMessage = "nas-a: this is a test."

// alertService describes the interface of a service that receives alerts.
type alertService struct {
	method string
	target string // the path and the query of the URL that the service gives to its user
	field  string // the path to the text in a JSON body; empty for a plain one
	reply  string
}

// alertServices are keyed by their value in the form.
var alertServices = map[string]alertService{
	"ntfy":     {http.MethodPost, "/secret-topic", "", `{"id":"1"}`},
	"telegram": {http.MethodPost, "/bot1:secret/sendMessage?chat_id=-42", "text", `{"ok":true}`},
	"gotify":   {http.MethodPost, "/message?token=secret", "message", `{"id":1}`},
	"slack":    {http.MethodPost, "/services/T1/B1/secret", "text", "ok"},
	"discord":  {http.MethodPost, "/api/webhooks/1/secret", "content", `{"id":"1"}`},
	"teams":    {http.MethodPost, "/workflows/1/triggers/manual/paths/invoke?sig=secret", "attachments.0.content.body.0.inlines.0.text", ""},
	"webhook":  {http.MethodPost, "/hook/secret", "message", ""},

	"heartbeat": {http.MethodGet, "/ping/secret", "", "OK"},
}

// accepts reports whether a request goes to the service's URL. It may have further parameters.
func (s alertService) accepts(r *http.Request) bool {
	want, err := url.Parse(s.target)
	if err != nil || r.Method != s.method || r.URL.Path != want.Path {
		return false
	}
	for name, values := range want.Query() {
		if !slices.Equal(r.URL.Query()[name], values) {
			return false
		}
	}
	return true
}

// displays returns the text that the service shows for the body of a request.
func (s alertService) displays(body []byte) string {
	if s.field == "" {
		return string(body)
	}
	var value any
	if json.Unmarshal(body, &value) != nil {
		return ""
	}
	for step := range strings.SplitSeq(s.field, ".") {
		object, _ := value.(map[string]any)
		array, _ := value.([]any)
		value = object[step]
		if i, err := strconv.Atoi(step); err == nil && i < len(array) {
			value = array[i]
		}
	}
	text, _ := value.(string)
	return text
}

// alertMock plays all alertServices. It is safe for concurrent use.
type alertMock struct {
	mu    sync.Mutex
	texts map[string][]string // by service
}

func (m *alertMock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // the test reports an incomplete text
	for kind, service := range alertServices {
		if service.accepts(r) {
			m.mu.Lock()
			m.texts[kind] = append(m.texts[kind], service.displays(body))
			m.mu.Unlock()
			_, _ = io.WriteString(w, service.reply) // the sender reports a lost reply
			return
		}
	}
	http.NotFound(w, r)
}

// count returns how many requests to a service have contained text.
func (m *alertMock) count(kind, text string) (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, got := range m.texts[kind] {
		if strings.Contains(got, text) {
			n++
		}
	}
	return n
}

// The account on the servers of startMailServers.
const (
	mailAccount  = "account@example.org"
	mailPassword = "p#/ w"
)

// startMailServers runs aiosmtpd, whose servers accept mail only after TLS and a login. It stores each mail in dir/RECIPIENT,
// and its certificate is dir/cert.pem.
func startMailServers(t *testing.T, dir string) (startTLS, implicitTLS string) {
	t.Helper()
	writeCertificate(t, filepath.Join(dir, "cert.pem"))
	check(t, os.Symlink("cert.pem", filepath.Join(dir, "key.pem")))
	server := exec.CommandContext(t.Context(), "/usr/bin/python3", "-I", "../../mesh/alert/testdata/smtpd.py", dir)
	server.Stderr = t.Output()
	ports, err := server.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test kills it
	var relay string
	if _, err := fmt.Fscan(ports, &relay, &startTLS, &implicitTLS); err != nil {
		t.Fatalf("aiosmtpd did not start; test/setup installs it: %v", err)
	}
	const account = mailAccount + "@127.0.0.1:"
	return "smtp://" + account + startTLS, "smtps://" + account + implicitTLS
}

//test:long
func TestJourney_EveryAlertService(t *testing.T) {
	mailDir := t.TempDir()
	startTLS, implicitTLS := startMailServers(t, mailDir)
	mailServers := map[string]string{"ada@example.org": startTLS, "bob@example.org": implicitTLS} // by recipient
	mock := &alertMock{texts: map[string][]string{}}
	services := httptest.NewServer(mock)
	t.Cleanup(services.Close)
	a := start(t, "nas-a", fmt.Sprintf("alerts.ca = %q", filepath.Join(mailDir, "cert.pem")))
	owner := openBrowser(t, a)

	owner.click("Settings", "Alerts")
	for recipient, server := range mailServers {
		owner.click("Add mail…")
		owner.set("Recipients", recipient)
		owner.set("Mail server", server)
		owner.set("Password", mailPassword)
		owner.toggle("Advanced settings")
		owner.set("Sender", mailAccount)
		owner.submit("Add channel")
	}
	kinds := slices.Sorted(maps.Keys(alertServices))
	for _, kind := range kinds {
		owner.click("Add an app or webhook…")
		offered := evaluate[[]string](owner, `[...document.querySelectorAll("select[name=kind] option")].map(e => e.value).sort()`)
		if !slices.Equal(offered, kinds) {
			t.Fatalf("the form offers %q, but the test knows %q", offered, kinds)
		}
		owner.set("Service", kind)
		owner.set("URL", services.URL+alertServices[kind].target)
		owner.submit("Add channel")
	}

	heartbeats := mock.count("heartbeat", "")
	owner.submit("Send test alert")
	owner.waitForText("Sent a test alert")
	if channels := owner.text("#channels"); strings.Count(channels, "Tested ") != len(kinds)+len(mailServers) {
		t.Errorf("not every channel has passed the test: %s", channels)
	}
	for _, kind := range kinds {
		if got := mock.count(kind, testMessage); kind != "heartbeat" && got != 1 {
			t.Errorf("%s received %d test messages", kind, got)
		}
	}
	if mock.count("heartbeat", "") == heartbeats {
		t.Error("the test did not request the heartbeat")
	}
	for recipient := range mailServers {
		mailbox, err := os.ReadFile(filepath.Join(mailDir, recipient))
		if strings.Count(string(mailbox), "Subject: "+testMessage) != 1 {
			t.Errorf("%s received %q, %v", recipient, mailbox, err)
		}
	}
	page := evaluate[string](owner, "document.documentElement.outerHTML")
	if strings.Contains(page, "secret") || strings.Contains(page, mailPassword) {
		t.Errorf("the page has a secret: %s", page)
	}
}

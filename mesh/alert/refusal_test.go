package alert_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode/utf8"

	"btrmesh/internal/shell"
	"btrmesh/mesh/alert"
)

func serve(t *testing.T, handler http.HandlerFunc) (url string) {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// provider imitates a hosted service, which accepts only one address and one format.
type provider struct {
	config   func(url string) alert.Config
	address  string // the path and query, in which TOKEN stands for the secret
	added    string // what the request must add to the address
	field    string // of the JSON body, with the text; empty for a plain body
	accepted int
	refused  int
	reason   string
}

var providers = map[string]provider{
	"slack": {
		config: func(url string) alert.Config { return alert.Config{Slack: url} }, address: "/services/T01/B02/TOKEN",
		field: "text", accepted: http.StatusOK, refused: http.StatusForbidden, reason: "invalid_token",
	},
	"discord": {
		config: func(url string) alert.Config { return alert.Config{Discord: url} }, address: "/api/webhooks/42/TOKEN?thread_id=7",
		added: "&wait=true", field: "content", accepted: http.StatusOK,
		refused: http.StatusUnauthorized, reason: `{"message": "Invalid Webhook Token", "code": 50027}`,
	},
	"teams": {
		config: func(url string) alert.Config { return alert.Config{Teams: url} }, address: "/workflows/a1/invoke?api-version=1&sig=TOKEN",
		field: "attachments", accepted: http.StatusAccepted,
		refused: http.StatusUnauthorized, reason: `{"error":{"code":"AuthorizationFailed"}}`,
	},
	"ntfy": {
		config: func(url string) alert.Config { return alert.Config{Ntfy: url} }, address: "/TOKEN",
		accepted: http.StatusOK, refused: http.StatusForbidden, reason: `{"code":40301,"http":403,"error":"forbidden"}`,
	},
	"gotify": {
		config: func(url string) alert.Config { return alert.Config{Gotify: url} }, address: "/message?token=TOKEN",
		field: "message", accepted: http.StatusOK, refused: http.StatusUnauthorized, reason: "you need to provide a valid access token",
	},
	"telegram": {
		config: func(url string) alert.Config { return alert.Config{Telegram: url} }, address: "/bot12:TOKEN/sendMessage?chat_id=-7",
		field: "text", accepted: http.StatusOK,
		refused: http.StatusBadRequest, reason: `{"ok":false,"error_code":400,"description":"Bad Request: chat not found"}`,
	},
	"webhook": {
		config: func(url string) alert.Config { return alert.Config{Webhook: url} }, address: "/hook/TOKEN",
		field: "text", accepted: http.StatusNoContent, refused: http.StatusNotFound, reason: "no such receiver",
	},
}

// textOf returns the part of a request that the service would display.
func (p provider) textOf(r *http.Request) string {
	body, _ := io.ReadAll(r.Body) // a short body lacks the text
	if p.field == "" {
		return string(body)
	}
	var fields map[string]json.RawMessage
	if r.Header.Get("Content-Type") != "application/json" || json.Unmarshal(body, &fields) != nil {
		return ""
	}
	return string(fields[p.field])
}

func TestServices_DeliverOrQuoteTheRefusal(t *testing.T) {
	for name, p := range providers {
		t.Run(name, func(t *testing.T) {
			address := func(token string) string { return strings.Replace(p.address, "TOKEN", token, 1) }
			url := serve(t, func(w http.ResponseWriter, r *http.Request) {
				isAddressed := r.Method == http.MethodPost && r.RequestURI == address("s3cret")+p.added
				if isAddressed && strings.Contains(p.textOf(r), "this is a test") {
					w.WriteHeader(p.accepted)
					return
				}
				http.Error(w, p.reason, p.refused)
			})
			if _, err := tellerOf(p.config(url + address("s3cret"))).Test(t.Context()); err != nil {
				t.Error(err)
			}
			_, err := tellerOf(p.config(url + address("mistyped"))).Test(t.Context())
			wantText(t, fmt.Sprint(err), fmt.Sprintf("%s: the server answered %d %s: %s", name, p.refused, http.StatusText(p.refused), p.reason))
		})
	}
}

func TestRefusal_OmitsSecrets(t *testing.T) {
	const token = "AAHdqTcvCH1vGWJxfSeofSAs0K5PALDsaw"
	for reply, want := range map[string]string{
		"no bot 123:" + token:                        "no bot 123:***",
		`{"path":"\/bot123%3A` + token + `\/pin"}`:   `{"path":"\/***%***\/***"}`,
		"unknown: " + strings.ToLower(token):         "unknown: ***",
		"unknown: " + token[:16] + "...":             "unknown: ***...",
		"key k3y+/= or k3y%2B%2F%3D, flag b4re":      "key ***+/= or ***%***%***%***, flag ***",
		"user me, password pä55, Basic bWU6cMOkNTU=": "user ***, password ***, Basic ***=",
		"pinned at 127.0.0.1":                        "pinned at ***",
		"a\r\n\x1b[2J\u202e\x00b\xff":                "a [2J b",
		strings.Repeat(" ", 4090) + token:            "",
		strings.Repeat("x ", 96) + token:             strings.Repeat("x ", 96) + "***",
		strings.Repeat("€", 5000):                    strings.Repeat("€", 65) + "…",
	} {
		url := serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, reply, http.StatusBadRequest) })
		url = strings.Replace(url, "//", "//me:p%C3%A455@", 1) + "/bot123:" + token + "/pin?key=k3y%2B%2F%3D&b4re"
		want = strings.TrimSuffix("the server answered 400 Bad Request: "+want, ": ")
		for name, c := range map[string]alert.Config{"webhook": {Webhook: url}, "heartbeat": {Heartbeat: url}} {
			if _, err := tellerOf(c).Test(t.Context()); fmt.Sprint(err) != name+": "+want {
				t.Errorf("%.60q:\ngot  %v\nwant %s: %s", reply, err, name, want)
			}
		}
	}
}

func TestMail_RefusalIsShortAndPlain(t *testing.T) {
	c := alert.Config{Mail: "owner@example.org", Password: "canary"}
	c.Server = "smtp://" + strings.Repeat("u", 2000) + "@" + loginServer(t, "other") // the server repeats the login
	_, c.CA = serverTLS(t)
	_, err := tellerOf(c).Test(t.Context())
	text := fmt.Sprint(err)
	wantText(t, text, "wrong login")
	if len(text) > 500 || !utf8.ValidString(text) || strings.ContainsFunc(text, shell.IsControl) {
		t.Errorf("got %d bytes: %.200q", len(text), text)
	}
}

func TestTeller_EndsPassAtTooManyRequests(t *testing.T) {
	chat := startInbox(t)
	chat.setRefuse(func(w http.ResponseWriter, _ string) bool {
		http.Error(w, "daily message quota reached", http.StatusTooManyRequests)
		return true
	})
	teller := tellerWithStore(t, alert.Config{Ntfy: chat.url})
	conditions, texts := deletedShares(2)
	for range 2 {
		tell(t, teller, conditions...)
		if _, requests := chat.take(); requests != 1 {
			t.Fatalf("got %d requests in one pass, want 1", requests)
		}
	}
	wantWarning(t, teller, "429 Too Many Requests: daily message quota reached (2 alerts are waiting)")

	chat.setRefuse(nil)
	tell(t, teller, conditions...)
	chat.want(t, texts...)
	wantNoWarning(t, teller)
}

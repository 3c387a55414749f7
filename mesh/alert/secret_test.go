package alert_test

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"btrmesh/mesh/alert"
)

func tellerOf(c alert.Config) *alert.Teller {
	return &alert.Teller{Config: c, Appliance: func() string { return "nas-a" }}
}

// serverTLS returns a server configuration for 127.0.0.1 and a file with its certificate, which is
// the same on every call.
func serverTLS(t *testing.T) (config *tls.Config, ca string) {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	ca = filepath.Join(t.TempDir(), "root.pem")
	root := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(ca, root, 0o600); err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: server.TLS.Certificates}, ca
}

// loginServer starts an SMTP server for one connection. It accepts mail only from the user "me" with
// the given password, and repeats a wrong login in its reply.
func loginServer(t *testing.T, password string) (address string) {
	t.Helper()
	config, _ := serverTLS(t)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		_ = listener.Close()
		serving.Wait()
	})
	serving.Go(func() {
		if conn, err := listener.Accept(); err == nil {
			serveLogin(conn, config, "\x00me\x00"+password)
			_ = conn.Close()
		}
	})
	return listener.Addr().String()
}

func serveLogin(conn net.Conn, config *tls.Config, want string) {
	text := textproto.NewConn(conn)
	reply := func(line string) { _ = text.PrintfLine("%s", line) }
	reply("220 ready")
	otherwise := "530 log in first"
	for {
		line, err := text.ReadLine()
		encoded, isLogin := strings.CutPrefix(line, "AUTH PLAIN ")
		login, _ := base64.StdEncoding.DecodeString(encoded)
		switch {
		case err != nil, line == "QUIT":
			reply("221 bye")
			return
		case strings.HasPrefix(line, "EHLO"):
			reply("250-hello\r\n250-STARTTLS\r\n250 AUTH PLAIN")
		case line == "STARTTLS":
			reply("220 go ahead")
			text = textproto.NewConn(tls.Server(conn, config))
		case isLogin && string(login) == want:
			otherwise = "250 ok"
			reply("235 ok")
		case isLogin:
			reply("535 wrong login " + string(login))
		case line == "DATA":
			reply("354 go ahead")
			_, _ = text.ReadDotBytes()
			reply(otherwise)
		default:
			reply(otherwise)
		}
	}
}

func TestMail_PasswordInURL(t *testing.T) {
	for written, password := range map[string]string{
		"a/b": "a/b", "a#b": "a#b", "a b": "a b", "a?b": "a?b", "a@b:c": "a@b:c", "100%": "100%",
		"a%2Fb": "a/b", "a/%2F": "a/%2F",
	} {
		c := alert.Config{Mail: "owner@example.org", Server: "smtp://me:" + written + "@" + loginServer(t, password)}
		_, c.CA = serverTLS(t)
		if _, err := tellerOf(c).Test(t.Context()); err != nil {
			t.Errorf("%q: %v", written, err)
		}
	}
}

func TestTeller_ErrorsOmitSecrets(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", r.URL.Path+"%")
		w.WriteHeader(http.StatusFound)
	}))
	defer web.Close()
	for _, c := range []alert.Config{
		{Mail: "owner@example.org", Server: "smtp://me:canary"},
		{Mail: "owner@example.org", Server: "smtp://me:canary#x@"},
		{Mail: "owner@example.org", Server: "smtp://me:canary@" + loginServer(t, "other")},
		{Webhook: web.URL + "/canary%"},
		{Webhook: web.URL + "/canary"},
		{Webhook: "canary:x"},
	} {
		_, c.CA = serverTLS(t)
		teller := tellerOf(c)
		_, err := teller.Test(t.Context())
		if err == nil || strings.Contains(err.Error()+teller.Failed().Text.String(), "canary") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestTeller_ReportsInvalidConfigBeforeSending(t *testing.T) {
	failed := tellerOf(alert.Config{Heartbeat: "canary"}).Failed()
	if failed == nil || !strings.Contains(failed.Text.String(), "alerts.heartbeat") || strings.Contains(failed.Text.String(), "canary") {
		t.Errorf("got %+v", failed)
	}
}

func TestMail_SeparatePassword(t *testing.T) {
	const password = "a%2F /#@"
	c := alert.Config{Mail: "owner@example.org", Server: "smtp://me@" + loginServer(t, password), Password: password}
	_, c.CA = serverTLS(t)
	if _, err := tellerOf(c).Test(t.Context()); err != nil {
		t.Error(err)
	}
}

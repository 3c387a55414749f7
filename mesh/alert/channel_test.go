package alert_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/alert"
)

// startMailServer starts an SMTP server that accepts one mail and sends it on the returned channel.
func startMailServer(t *testing.T) (address string, mail <-chan string) {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	got := make(chan string, 1)
	go func() {
		c, err := l.Accept()
		_ = l.Close() // refuse later connections
		if err != nil {
			return
		}
		defer func() { _ = c.Close() }()
		say := func(line string) { _, _ = fmt.Fprint(c, line+"\r\n") }
		say("220 ready")
		var text strings.Builder
		for lines, inData := bufio.NewScanner(c), false; lines.Scan(); {
			line := lines.Text()
			switch {
			case inData && line == ".":
				inData = false
				got <- text.String()
				say("250 ok")
			case inData:
				text.WriteString(line + "\n")
			case line == "DATA":
				inData = true
				say("354 go on")
			case line == "QUIT":
				say("221 bye")
			default:
				say("250 ok")
			}
		}
	}()
	return l.Addr().String(), got
}

func TestTeller_DeliversOnEveryChannel(t *testing.T) {
	hook := make(chan string, 1)
	web := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		hook <- string(body)
	}))
	defer web.Close()
	note := filepath.Join(t.TempDir(), "note")
	program := filepath.Join(t.TempDir(), "tell")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n{ echo $BTRMESH_CODE; cat; } >"+note+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	server, mail := startMailServer(t)
	teller := alert.Teller{
		Command: program, Webhook: web.URL, Mail: "owner@example.org", Server: "smtp://" + server,
		Appliance: func() string { return "nas-a" },
	}
	channels, err := teller.Test(t.Context())
	if err != nil || len(channels) != 3 {
		t.Fatalf("sent by %q: %v", channels, err)
	}
	output, err := os.ReadFile(note)
	if err != nil {
		t.Fatal(err)
	}
	late := time.After(10 * time.Second)
	for name, got := range map[string]<-chan string{"webhook": hook, "mail": mail} {
		select {
		case text := <-got:
			if !strings.Contains(text, "this is a test") {
				t.Errorf("%s got %s", name, text)
			}
		case <-late:
			t.Errorf("%s got nothing", name)
		}
	}
	if c := teller.Failed(); c != nil {
		t.Errorf("Failed() = %+v, want nil", c)
	}
	web.Close()
	if _, err := teller.Test(t.Context()); err == nil || teller.Failed() == nil {
		t.Errorf("channel failure was not reported: %v", err)
	}
	if string(output) != "alert.test\nnas-a: this is a test.\n" {
		t.Errorf("the command got %q", output)
	}
}

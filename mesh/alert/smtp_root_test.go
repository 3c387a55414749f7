//go:build root

package alert_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/alert"
)

// writeSelfSigned writes cert.pem and key.pem for 127.0.0.1 to dir.
func writeSelfSigned(t *testing.T, dir string) {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{IPAddresses: []net.IP{{127, 0, 0, 1}}, NotAfter: time.Now().Add(time.Hour)}
	certificate, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, keyErr := x509.MarshalPKCS8PrivateKey(key)
	write := func(name, kind string, der []byte) error {
		return os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
	}
	err := errors.Join(certErr, keyErr,
		write("cert.pem", "CERTIFICATE", certificate), write("key.pem", "PRIVATE KEY", private))
	if err != nil {
		t.Fatal(err)
	}
}

// startAiosmtpd starts the servers of testdata/smtpd.py and returns their URLs.
func startAiosmtpd(t *testing.T, dir string) (relay, submission, implicit string) {
	t.Helper()
	writeSelfSigned(t, dir)
	cmd := exec.CommandContext(t.Context(), "/usr/bin/python3", "-I", "testdata/smtpd.py", dir)
	cmd.Stderr = t.Output()
	ports, err := cmd.StdoutPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	if _, err := fmt.Fscan(ports, &relay, &submission, &implicit); err != nil {
		t.Fatalf("aiosmtpd did not start; test/setup installs it: %v", err)
	}
	const account = "account@example.org:p#/ w@127.0.0.1:"
	return "smtp://127.0.0.1:" + relay, "smtp://" + account + submission, "smtps://" + account + implicit
}

//test:full
func TestMail_RealServer(t *testing.T) {
	dir := t.TempDir()
	relay, submission, implicit := startAiosmtpd(t, dir)
	ca := filepath.Join(dir, "cert.pem")
	as := func(login string) string { return strings.Replace(implicit, "account@example.org:p#/ w", login, 1) }
	for name, c := range map[string]struct {
		config alert.Config
		sender string // empty if no mail may arrive
		err    string
	}{
		"relay":              {alert.Config{Server: relay}, "relay@", ""},
		"from":               {alert.Config{Server: relay, From: "nas@example.org"}, "nas@", ""},
		"list":               {alert.Config{Server: relay, Mail: "a@example.org; unknown@example.org, "}, "a@", "recipient 2"},
		"starttls":           {alert.Config{Server: submission, CA: ca}, "account@", ""},
		"implicit":           {alert.Config{Server: implicit, CA: ca}, "account@", ""},
		"challenge":          {alert.Config{Server: as("challenge:secret"), CA: ca, From: "account@example.org"}, "account@", ""},
		"wrong-password":     {alert.Config{Server: as("challenge:wrong"), CA: ca}, "", "535"},
		"foreign-sender":     {alert.Config{Server: submission, CA: ca, From: "nas@example.org"}, "", "553"},
		"untrusted-starttls": {alert.Config{Server: submission}, "", "certificate"},
		"untrusted-implicit": {alert.Config{Server: implicit}, "", "certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			recipient := name + "@example.org"
			c.config.Mail += recipient
			_, err := tellerOf(c.config).Test(t.Context())
			if (err != nil) != (c.err != "") || !strings.Contains(fmt.Sprint(err), c.err) {
				t.Errorf("got error %v, want %q", err, c.err)
			}
			mailbox, err := os.ReadFile(filepath.Join(dir, recipient))
			if c.sender != "" {
				wantText(t, string(mailbox), "From: <"+c.sender)
				wantText(t, string(mailbox), "Subject: nas-a: this is a test.")
			} else if err == nil {
				t.Errorf("unexpected mail: %s", mailbox)
			}
		})
	}
}

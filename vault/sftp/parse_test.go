package sftp

import (
	"crypto/ed25519"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

func TestParseLocation_Forms(t *testing.T) {
	for _, c := range []struct{ text, path, normal string }{
		{"sftp:me@Host:vault/", "vault", "sftp:me@host:vault"},
		{"sftp:me@host:/volume1/my vault", "/volume1/my vault", "sftp:me@host:/volume1/my vault"},
		{"sftp:me@domain@host:a:b", "a:b", "sftp:me@domain@host:a:b"},
		{"sftp://me@host/vault", "vault", "sftp:me@host:vault"},
		{"sftp://me@host:22//srv/vault", "/srv/vault", "sftp:me@host:/srv/vault"},
		{"sftp://me@host:23/my%20vault", "my vault", "sftp://me@host:23/my%20vault"},
		{"sftp://me@[::1]//srv", "/srv", "sftp://me@[::1]:22//srv"},
	} {
		at, err := ParseLocation(c.text)
		if err != nil || at.Path != c.path || at.String() != c.normal {
			t.Errorf("%s: got %s with the path %q (%v)", c.text, at, at.Path, err)
		}
		if again, err := ParseLocation(c.normal); err != nil || again != at {
			t.Errorf("%s is read back as %s (%v)", c.normal, again, err)
		}
	}
}

func TestParseLocation_Refusals(t *testing.T) {
	for _, text := range []string{
		"", "me@host:vault", "sftp:host:vault", "sftp:me@host", "sftp:me@:vault", "sftp:me@host/vault", "sftp:me@host:~/vault",
		"sftp:me@host:23:vault", "sftp:me:secret@host:vault", "sftp://me:secret@host/vault", "sftp://host/vault", "sftp://me@host:0/vault",
		"sftp://me@host:70000/vault", "sftp://me@host/", "sftp://me@host/a%0Ab", "sftp://me@host/a#b", "sftp:me@-host:vault",
	} {
		if at, err := ParseLocation(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %s, %v", text, at, err)
		}
	}
}

func TestParseLogin_KeepsAndHidesThePassword(t *testing.T) {
	for _, password := range []string{"secret", " it's a secret ", `"secret"`, "'secret=#$x'"} {
		login, err := ParseLogin([]byte(PasswordCredentials(password)))
		if err != nil || login.password != password || strings.Contains(fmt.Sprintf("%+v", Config{Login: login}), "secret") {
			t.Errorf("%q: got %q, %v", password, login.password, err)
		}
	}
}

func TestParseLogin_Refusals(t *testing.T) {
	locked, err := ssh.MarshalPrivateKeyWithPassphrase(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), "", []byte("secret"))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"secret": "SFTP_PASSWORD=", "SFTP_PASSWORD=": "SFTP_PASSWORD=", "ssh-ed25519 AAAA me": "private key",
		string(pem.EncodeToMemory(locked)):                                              "passphrase",
		"PuTTY-User-Key-File-3: ssh-ed25519\r\nEncryption: none\r\nComment: secret\r\n": "Export OpenSSH key",
	} {
		if _, err := ParseLogin([]byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestParseHostKey(t *testing.T) {
	good := "SHA256:" + strings.Repeat("a", 43)
	for text, want := range map[string]string{
		good: good, "256 " + good + " box (ED25519)": good, good + "a": "", good[:40]: "", "MD5:00": "",
	} {
		if got, err := ParseHostKey(text); got.Fingerprint != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
}

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestBundle_OmitsSecrets(t *testing.T) {
	// The journal keeps the messages of earlier releases, which quoted invalid alert URLs.
	const journal = `msg="nobody was told" err="mail: parse \"smtp://me:canary/x@host\": invalid port \":canary\"" end=1`
	bin := t.TempDir()
	script := "#!/bin/sh\ncat <<'END'\n" + journal + "\nEND\n"
	if err := os.WriteFile(filepath.Join(bin, "journalctl"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	for _, text := range []string{
		"[alerts]\npassword = 'canary'",
		"[Alerts]\nserver = 'smtp://me:canary@host'",
		"'alerts.webhook' = 'https://host/canary'",
		"password = 'canary'",
		"[alert]\npassword = 'canary'",
		"[alerts]\npassword = canary",
	} {
		file := filepath.Join(t.TempDir(), "bundle.tar.gz")
		code, _, stderr := runArgs(t, "debug", "bundle", "--socket", bin+"/none", "--config", config(t, text), "-o", file)
		if code != 0 {
			t.Fatal(stderr)
		}
		content, err := exec.Command("tar", "-xzOf", file).Output()
		if err != nil || strings.Contains(string(content), "canary") || !strings.Contains(string(content), `" end=1`) {
			t.Errorf("%q: %v\n%s", text, err, content)
		}
	}
}

//go:build root

package vaults

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestRecover_ListsAndRestoresChannelsConfigurationAndHooks(t *testing.T) {
	const config, hook = "[hooks]\ntimeout = \"7min\"\n", "#!/bin/sh\nexit 0\n"
	l := lab.New(t, "nas-a", "nas-b")
	a, spare := l.Nodes[0], l.Nodes[1]
	must(t, os.WriteFile(a.Daemon().ConfigFile(), []byte(config), 0o600))
	a.Hook("before-snapshot-dump", hook)
	a.Hook("after-snapshot", hook)
	old := startIgnoring(t, a)
	a.Must("alert", "add", "webhook", "http://127.0.0.1:9/secret-token", "--name", "phone")
	a.Must("protect", "--to", "box", "--every", "1h", "--yes")
	a.Must("sync")
	a.Kill(syscall.SIGTERM)

	const own = "#!/bin/sh\n# written on the new appliance\n"
	spare.Hook("after-snapshot", own)
	spare.Start()
	read := func(name string) string {
		content, _ := os.ReadFile(filepath.Join(spare.Dir, name))
		return string(content)
	}
	preview := spare.Must("recover", "--from", old.vault, "--key-file", old.keyFile, "--dry-run")
	old.wantSays(preview, "add alert channel phone (webhook)", "install the configuration", "before-snapshot-dump, which runs as root",
		"after-snapshot, which differs")
	if strings.Contains(preview, "secret-token") {
		t.Errorf("the plan has a secret: %s", preview)
	}

	old.wantSays(spare.Must("recover", "--from", old.vault, "--key-file", old.keyFile), "settings that were not restored")
	old.wantSays(spare.Must("alert", "list"), "phone")
	if read("hooks/before-snapshot-dump") != "" || read("config.toml") != "" {
		t.Error("files were installed without consent")
	}

	old.wantSays(spare.Must("recover", "--yes"), "applies after a restart")
	for name, want := range map[string]string{
		"config.toml": config, "hooks/before-snapshot-dump": hook, "hooks/after-snapshot": own, "hooks/after-snapshot.recovered-1~": hook,
	} {
		if got := read(name); got != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
	spare.InPool("grep -q old photos/kept; echo new > photos/kept")
	spare.Must("sync") // it runs the hooks
	old.wantSays(spare.Must("recover"), "Nothing to recover")
}

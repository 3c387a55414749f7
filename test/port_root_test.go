//go:build root

package test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestService_ListensBelowPort1024(t *testing.T) {
	t.Parallel()
	a := newLab(t, "nas-a").nodes[0]
	a.start()
	if out := a.must("web", "listen", "127.0.0.1:443"); !strings.Contains(out, "127.0.0.1:443") {
		t.Errorf("web listen prints %q", out)
	}

	// A unit from an earlier release lacks the capability.
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/config.toml", []byte("name = \"nas-t\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := a.inside("setpriv", "--bounding-set", "-net_bind_service", program, "daemon", "--listen", "127.0.0.1:444",
		"--state", filepath.Join(dir, "state"), "--socket", filepath.Join(dir, "sock"), "--config", dir+"/config.toml").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "CapabilityBoundingSet=CAP_NET_BIND_SERVICE") {
		t.Errorf("without the capability, the daemon prints %q, %v", out, err)
	}
}

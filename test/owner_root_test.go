//go:build root

package test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
)

// The disk that holds the state is not mounted when the daemon starts. The daemon finds an empty
// directory and creates a new identity.
func TestPool_RequiresAdoptionAfterStateLoss(t *testing.T) {
	t.Parallel()
	a := newLab(t, "nas-a").nodes[0]
	a.start()
	a.must("pair", "invite", "--receive-into", "tank", "--no-wait") // claims the pool
	state, away := filepath.Join(a.dir, "state"), filepath.Join(a.dir, "away")
	a.swap(state, away)
	before := listing(t, filepath.Join(a.pool.Path(), ".btrmesh"), a.pool.Path())
	a.start()
	const warning = "pool tank cannot be used: it was last used by another appliance"
	a.wantPoolWarning(warning)
	if out, _, code := a.run("status", "--check"); code == 0 || !strings.Contains(out, warning) {
		t.Errorf("status --check: exit %d\n%s", code, out)
	}
	a.share("photos") // must be the only new entry in the pool
	got := listing(t, filepath.Join(a.pool.Path(), ".btrmesh"), a.pool.Path())
	if !slices.Equal(got, append(before, "photos")) {
		t.Errorf("the pool contains %q, previously %q", got, before)
	}

	a.swap(away, state) // mount the state disk, as the first hint suggests
	a.start()
	a.wantPoolWarning("")

	a.swap(state, away) // this time the new identity is intended
	a.start()
	a.must("pool", "adopt", "tank", "--yes")
	a.wantPoolWarning("")
	if shares := items[control.Share](a, "share", "list"); len(shares) != 1 || shares[0].Name != "photos" {
		t.Errorf("shares are %+v", shares)
	}
	a.swap(away, state)
	a.start()
	a.wantPoolWarning(warning)
}

// swap stops the daemon and exchanges two directories. The second one need not exist.
func (a *appliance) swap(from, to string) {
	a.t.Helper()
	a.kill(syscall.SIGTERM)
	spare := to + ".spare"
	if err := os.Rename(to, spare); err != nil && !os.IsNotExist(err) {
		a.t.Fatal(err)
	}
	if err := os.Rename(from, to); err != nil {
		a.t.Fatal(err)
	}
	if err := os.Rename(spare, from); err != nil && !os.IsNotExist(err) {
		a.t.Fatal(err)
	}
}

// wantPoolWarning checks that status has a warning that starts with text. If text is empty, it checks
// that no warning mentions a pool.
func (a *appliance) wantPoolWarning(text string) {
	a.t.Helper()
	for _, w := range jsonOf[control.Status](a.t, a.must("status", "--json")).Warnings {
		if text == "" && strings.Contains(w.Text, "pool") {
			a.t.Errorf("unexpected warning: %+v", w)
		}
		if text != "" && strings.HasPrefix(w.Text, text) {
			return
		}
	}
	if text != "" {
		a.t.Errorf("no warning that %s", text)
	}
}

// listing returns the names of the entries in dirs.
func listing(t *testing.T, dirs ...string) []string {
	t.Helper()
	var names []string
	for _, dir := range dirs {
		list, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range list {
			names = append(names, e.Name())
		}
	}
	return names
}

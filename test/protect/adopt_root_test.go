//go:build root

package protect

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// The disk that holds the state is not mounted when the daemon starts. The daemon finds an empty
// directory and creates a new identity.
//
//test:full
func TestPool_RequiresAdoptionAfterStateLoss(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	a.Start()
	a.Must("pair", "invite", "--receive-into", "tank", "--no-wait") // claims the pool
	state, away := filepath.Join(a.Dir, "state"), filepath.Join(a.Dir, "away")
	swap(a, state, away)
	before := listing(t, filepath.Join(a.Pool.Path(), ".btrmesh"), a.Pool.Path())
	a.Start()
	const warning = "pool tank cannot be used: it was last used by another appliance"
	wantPoolWarning(a, warning)
	if out, _, code := a.Run("status", "--check"); code == 0 || !strings.Contains(out, warning) {
		t.Errorf("status --check: exit %d\n%s", code, out)
	}
	a.Share("photos") // must be the only new entry in the pool
	got := listing(t, filepath.Join(a.Pool.Path(), ".btrmesh"), a.Pool.Path())
	if !slices.Equal(got, append(before, "photos")) {
		t.Errorf("the pool contains %q, previously %q", got, before)
	}

	swap(a, away, state) // mount the state disk, as the first hint suggests
	a.Start()
	wantPoolWarning(a, "")

	swap(a, state, away) // this time the new identity is intended
	a.Start()
	a.Must("pool", "adopt", "tank", "--yes")
	wantPoolWarning(a, "")
	if shares := lab.Items[control.Share](a, "share", "list"); len(shares) != 1 || shares[0].Name != "photos" {
		t.Errorf("shares are %+v", shares)
	}
	swap(a, away, state)
	a.Start()
	wantPoolWarning(a, warning)
}

// swap stops the daemon and exchanges two directories. The second one need not exist.
func swap(a *lab.Appliance, from, to string) {
	a.T.Helper()
	a.Kill(syscall.SIGTERM)
	spare := to + ".spare"
	if err := os.Rename(to, spare); err != nil && !os.IsNotExist(err) {
		a.T.Fatal(err)
	}
	if err := os.Rename(from, to); err != nil {
		a.T.Fatal(err)
	}
	if err := os.Rename(spare, from); err != nil && !os.IsNotExist(err) {
		a.T.Fatal(err)
	}
}

// wantPoolWarning checks that status has a warning that starts with text. If text is empty, it checks
// that no warning mentions a pool.
func wantPoolWarning(a *lab.Appliance, text string) {
	a.T.Helper()
	for _, w := range lab.JSONOf[control.Status](a.T, a.Must("status", "--json")).Warnings {
		if text == "" && strings.Contains(w.Text.String(), "pool") {
			a.T.Errorf("unexpected warning: %+v", w)
		}
		if text != "" && strings.HasPrefix(w.Text.String(), text) {
			return
		}
	}
	if text != "" {
		a.T.Errorf("no warning that %s", text)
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

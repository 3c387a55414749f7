package lab

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/distro"
)

// WantEqual compares the newest replica with the snapshot it was sent from.
func WantEqual(a, b *Appliance, task, share string) {
	a.T.Helper()
	WantSame(a.T, a.Sent(task), b.Newest(a.Name, share))
}

// WantSame compares a replica with its source snapshot. The comparison shares no code with the receiver.
func WantSame(tb testing.TB, snapshot, replica string) {
	tb.Helper()
	want, err := btrfstest.Digest(snapshot)
	if err != nil {
		tb.Fatal(err)
	}
	got, err := btrfstest.Digest(replica)
	if err != nil {
		tb.Fatal(err)
	}
	if want.Sum() != got.Sum() {
		tb.Errorf("replica differs from the snapshot:\n%s", btrfstest.Diff(want, got))
	}
}

// WantShares waits until every appliance gives its shares the wanted states, and
// status --check agrees.
func WantShares(want string, appliances ...*Appliance) {
	for _, a := range appliances {
		a.T.Helper()
		a.Eventually(Patience, "shares are "+want, func() bool {
			st, err := control.Call(a.T.Context(), a.Client, control.RouteStatus, control.StatusRequest{})
			var states []string
			for _, p := range st.Value.Protection {
				states = append(states, p.State)
			}
			allSafe := !slices.ContainsFunc(states, func(s string) bool { return s != "safe" })
			return err == nil && strings.Join(states, " ") == want && allSafe == (st.Value.Exit() == problem.ExitOK)
		})
	}
}

func DigestOf(tb testing.TB, dir string) btrfstest.Tree {
	tb.Helper()
	tree, err := btrfstest.Digest(dir)
	if err != nil {
		tb.Fatal(err)
	}
	return tree
}

func WantDigest(tb testing.TB, after, dir string, want btrfstest.Tree) {
	tb.Helper()
	if got := DigestOf(tb, dir); got.Sum() != want.Sum() {
		tb.Fatalf("the share differs after %s:\n%s", after, btrfstest.Diff(want, got))
	}
}

func (a *Appliance) WantInPool(name, want string) {
	a.T.Helper()
	if got := strings.TrimSpace(ReadText(a.T, filepath.Join(a.Pool.Path(), name))); got != want {
		a.T.Errorf("%s on %s has %q, want %q", name, a.Name, got, want)
	}
}

// WantSameShare compares a subvolume on two appliances.
func WantSameShare(t *testing.T, share string, a, b *Appliance) {
	t.Helper()
	digest := func(on *Appliance) btrfstest.Tree {
		tree, err := btrfstest.DigestSparse(filepath.Join(on.Pool.Path(), share))
		if err != nil {
			t.Fatal(err)
		}
		return tree
	}
	if diff := btrfstest.Diff(digest(a), digest(b)); diff != "" {
		t.Errorf("%s differs between %s and %s:\n%s", share, a.Name, b.Name, diff)
	}
}

// WantCheapIncrement checks that the first run after a recovery neither reads nor uploads the share again.
func WantCheapIncrement(t *testing.T, a *Appliance, task string) {
	t.Helper()
	const most = 256 << 10
	if err := os.WriteFile(filepath.Join(a.Pool.Path(), "photos", "new.txt"), []byte("new"), 0o600); err != nil {
		t.Fatal(err)
	}
	a.Must("task", "run", task, "--wait")
	for _, run := range Items[control.Run](a, "task", "history", task) {
		if run.Kind == "full" || run.StreamBytes > most || run.DataBytes > most {
			t.Errorf("a run after the recovery is %s, read %d bytes and uploaded %d", run.Kind, run.StreamBytes, run.DataBytes)
		}
	}
}

// WantIncrement changes a share, runs its task, and expects an identical incremental copy.
func WantIncrement(t *testing.T, source, target *Appliance, task, share string) {
	t.Helper()
	Mutate(t, share, 2, 50)
	source.Must("task", "run", task, "--wait")
	WantEqual(source, target, task, filepath.Base(share))
	if run := source.Sends(task)[0]; run.Kind != "incremental" {
		t.Errorf("run of %s = %+v, want an incremental run", task, run)
	}
}

// WantRestored runs a restore command and checks that each part of the nested set has the version.
func (a *Appliance) WantRestored(version string, command ...string) (dir string) {
	a.T.Helper()
	name := "restored-" + nextTag()
	a.Must(append(command, "--as", name)...)
	dir = filepath.Join(a.Pool.Path(), name)
	for _, share := range NestedSet {
		path := filepath.Join(dir, strings.TrimPrefix(share, "photos"), "version")
		if got := ReadText(a.T, path); got != share+" "+version {
			a.T.Errorf("%s: %s restored %q, want version %q", a.Name, command, got, version)
		}
	}
	return dir
}

// HasKeyOf reports whether a file in the pool of holder has the identity key of a, which must have a System.
func HasKeyOf(a, holder *Appliance) bool {
	a.T.Helper()
	key := ReadText(a.T, a.System.Path(distro.StateDir+"/identity.key"))
	found := false
	err := filepath.WalkDir(holder.Pool.Path(), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && ReadText(a.T, path) == key {
			found = true
		}
		return err
	})
	if err != nil {
		a.T.Fatal(err)
	}
	return found
}

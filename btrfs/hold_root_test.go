//go:build root

package btrfs_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

// hold returns the path of task's hold on s.
func hold(p *btrfs.Pool, s btrfs.Snapshot, task string) string {
	return filepath.Join(p.Path(), ".btrmesh/send", task, s.Name)
}

func tasksOf(t *testing.T, p *btrfs.Pool, s btrfs.Snapshot) []string {
	t.Helper()
	list, err := p.Snapshots(t.Context())
	pooltest.Must(t, err)
	for _, found := range list {
		if found.UUID == s.UUID {
			return found.Tasks
		}
	}
	return nil
}

func wantTasks(t *testing.T, p *btrfs.Pool, s btrfs.Snapshot, want ...string) {
	t.Helper()
	if got := tasksOf(t, p, s); !slices.Equal(got, want) {
		t.Errorf("%s is held by %q, want %q", s.Name, got, want)
	}
}

func TestHoldSnapshot_CreatesLink(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "a/file"), []byte("x"), 0o600))
	snap := pooltest.Snapshot(t, p, share, "one")
	pooltest.Must(t, p.HoldSnapshot(t.Context(), snap, "two"))
	for _, task := range []string{"one", "two"} {
		if got, err := os.ReadFile(filepath.Join(hold(p, snap, task), "file")); err != nil || string(got) != "x" {
			t.Errorf("read through the hold of %s: %q, %v", task, got, err)
		}
	}
}

func TestSweepSnapshots_RemovesDanglingHolds(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	kept, gone := pooltest.Snapshot(t, p, share, "one"), pooltest.Snapshot(t, p, share, "one")
	pooltest.Must(t, p.HoldSnapshot(t.Context(), gone, "two"))
	pooltest.Must(t, btrfs.DeleteByID(pooltest.OpenDir(t, p.Path()), gone.ID)) // simulate a crash before the links are removed
	swept, err := p.SweepSnapshots(t.Context())
	if want := []string{"send/one/" + gone.Name, "send/two/" + gone.Name}; err != nil || !slices.Equal(swept, want) {
		t.Errorf("swept %q, %v, want %q", swept, err, want)
	}
	wantTasks(t, p, kept, "one")
	if _, err := os.Stat(filepath.Join(p.Path(), ".btrmesh/send/two")); err == nil {
		t.Error("the directory of a task without snapshots is still there")
	}
	if swept, err := p.SweepSnapshots(t.Context()); err != nil || len(swept) > 0 {
		t.Errorf("swept again: %q, %v", swept, err)
	}
}

func TestReleaseSnapshot_CompletesInterruptedRelease(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	snap := pooltest.Snapshot(t, p, share, "one")
	pooltest.Must(t, btrfs.DeleteByID(pooltest.OpenDir(t, p.Path()), snap.ID))
	pooltest.Must(t, p.ReleaseSnapshot(t.Context(), snap, "one"))
	if _, err := os.Lstat(hold(p, snap, "one")); err == nil {
		t.Error("the link is still there")
	}
}

func TestHolds_IgnoreForeignLinks(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	snap := pooltest.Snapshot(t, p, share, "one")
	outside := t.TempDir()
	pooltest.Must(t, os.WriteFile(filepath.Join(outside, "file"), nil, 0o600))
	evil := filepath.Join(p.Path(), ".btrmesh/send/evil")
	pooltest.Must(t, os.Mkdir(evil, 0o700))
	for name, target := range map[string]string{
		snap.Name:              outside,
		"20261123T100001Z":     "../../snapshots/" + share.UUID.String() + "/" + snap.Name,
		"20261123T100002Z":     "../../snapshots/../../a",
		"20261123T100003Z":     "../../snapshots/" + share.UUID.String() + "/../20261123T100003Z",
		"20261123T100004Z":     "/" + p.Path(),
		"20261123T100005.000Z": "20261123T100005.000Z",
	} {
		pooltest.Must(t, os.Symlink(target, filepath.Join(evil, name)))
	}
	pooltest.Must(t, os.Symlink(outside, filepath.Join(p.Path(), ".btrmesh/send/away")))
	wantTasks(t, p, snap, "one")
	if swept, err := p.SweepSnapshots(t.Context()); err != nil || len(swept) > 0 {
		t.Errorf("swept %q, %v", swept, err)
	}
	pooltest.Must(t, p.ReleaseSnapshot(t.Context(), snap, "evil"))
	wantTasks(t, p, snap, "one")
	pooltest.Must(t, p.HoldSnapshot(t.Context(), snap, "evil")) // with a link of its own
	wantTasks(t, p, snap, "evil", "one")
	pooltest.Must(t, p.ReleaseSnapshot(t.Context(), snap, "evil"))
	wantTasks(t, p, snap, "one")
	if target, err := os.Readlink(filepath.Join(evil, snap.Name)); err != nil || target != outside {
		t.Errorf("the foreign link points to %q, %v", target, err)
	}
	if _, err := os.Stat(filepath.Join(outside, "file")); err != nil {
		t.Error(err)
	}
}

func TestReleaseSnapshot_RefusesOtherSubvolume(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	snap := pooltest.Snapshot(t, p, share, "one")
	forged := snap
	forged.ID, forged.UUID = share.ID, share.UUID
	if err := p.ReleaseSnapshot(t.Context(), forged, "one"); err == nil {
		t.Error("the share was accepted as a snapshot")
	}
	if _, err := p.Share(t.Context(), "a"); err != nil {
		t.Error(err)
	}
	wantTasks(t, p, snap, "one")
}

//go:build root

package btrfs_test

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

func TestSnapshot_CreateAndList(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "photos")
	pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "photos/a"), []byte("a"), 0o600))
	first := pooltest.Snapshot(t, p, share, "t2")
	if first.Name != "20261123T100000Z" || first.ShareUUID != share.UUID || !first.ReadOnly || first.OTransID == 0 {
		t.Errorf("snapshot is %+v", first)
	}
	got, err := os.ReadFile(filepath.Join(p.Path(), first.Path(), "a"))
	if err != nil || string(got) != "a" {
		t.Errorf("snapshot contains %q (%v)", got, err)
	}
	want := []btrfs.Snapshot{first, pooltest.Snapshot(t, p, share, "t1"), pooltest.Snapshot(t, p, share, "t2"), pooltest.Snapshot(t, p, share, "t2")}
	list, err := p.Snapshots(t.Context())
	pooltest.Must(t, err)
	if diff := cmp.Diff(want, list); diff != "" {
		t.Errorf("snapshots (-want +got):\n%s", diff)
	}
	if name := list[3].Name; name != "20261123T100000.125Z" {
		t.Errorf("the last snapshot is named %s", name)
	}
}

func TestSnapshot_Concurrent(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			s, err := p.Snapshot(t.Context(), share, "task", pooltest.Taken)
			if err == nil {
				err = p.ReleaseSnapshot(t.Context(), s, "task")
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	list, err := p.Snapshots(t.Context())
	if err != nil || len(list) != 0 {
		t.Errorf("left over: %+v (%v)", list, err)
	}
}

func TestSnapshot_MovedShare(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "old")
	pooltest.Must(t, os.Rename(filepath.Join(p.Path(), "old"), filepath.Join(p.Path(), "new")))
	pooltest.NewShare(t, p, "old")
	if s := pooltest.Snapshot(t, p, share, "task"); s.ShareUUID != share.UUID {
		t.Errorf("ShareUUID = %s, want %s", s.ShareUUID, share.UUID)
	}
}

func TestSnapshot_DeletedShare(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	other := share
	other.UUID = btrfs.UUID{1}
	_, err := p.Snapshot(t.Context(), other, "task", pooltest.Taken)
	pooltest.WantError(t, err, btrfs.ErrNotSubvolume)
	pooltest.Must(t, btrfs.DeleteByID(pooltest.OpenDir(t, p.Path()), share.ID))
	_, err = p.Snapshot(t.Context(), share, "task", pooltest.Taken)
	pooltest.WantError(t, err, btrfs.ErrNotSubvolume)
}

func TestSnapshot_ActiveSwapFile(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	newSwap(t, filepath.Join(p.Path(), "a/swap"))
	_, err := p.Snapshot(t.Context(), share, "task", pooltest.Taken)
	pooltest.WantError(t, err, unix.ETXTBSY)
}

func TestSnapshots_IgnoresOtherSubvolumes(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	snap := pooltest.Snapshot(t, p, share, "task")
	dir := pooltest.OpenDir(t, filepath.Join(p.Path(), filepath.Dir(snap.Path())))
	pooltest.Must(t, btrfs.CreateSubvolume(dir, "mine"))
	pooltest.Must(t, btrfs.CreateSnapshot(dir, "20261123T110000Z", pooltest.OpenDir(t, filepath.Join(p.Path(), "a")), false))
	list, err := p.Snapshots(t.Context())
	if err != nil || len(list) != 1 || list[0].UUID != snap.UUID {
		t.Errorf("snapshots are %+v (%v)", list, err)
	}
}

func TestReleaseSnapshot_RemovesEmptyDirectories(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	first, second := pooltest.Snapshot(t, p, share, "task"), pooltest.Snapshot(t, p, share, "task")
	task := filepath.Join(p.Path(), ".btrmesh/send/task")
	pooltest.Must(t, p.ReleaseSnapshot(t.Context(), first, "task"))
	if _, err := os.Stat(filepath.Join(task, second.Name)); err != nil {
		t.Error(err)
	}
	for range 2 {
		pooltest.Must(t, p.ReleaseSnapshot(t.Context(), second, "task"))
	}
	for _, dir := range []string{task, filepath.Join(p.Path(), filepath.Dir(second.Path()))} {
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s is still there", dir)
		}
	}
}

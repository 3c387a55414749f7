//go:build root

package receive_test

import (
	"bytes"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

func TestRepair_KeepsMetadata(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	content := bytes.Repeat([]byte("program"), 1000)
	netRaw := [20]byte{0: 1, 3: 2, 5: 0x20} // struct vfs_cap_data
	must(t, os.WriteFile(s.dir()+"/tool", content, os.ModeSetuid|0o755))
	must(t, unix.Setxattr(s.dir()+"/tool", "security.capability", netRaw[:], 0))
	snap := s.snapshot(t)
	s.receive(t, formatV2, snap, btrfs.Snapshot{})
	btrfstest.CorruptAt(t, s.pool, s.latest(t)+"/tool", 5000)
	_, err := s.target.Repair(t.Context(), s.replica(t), func(d *receive.Draft) error { return d.Overwrite("tool", 0, content) })
	must(t, err)
	wantSame(t, s.at(snap), s.latest(t))
}

func TestRepair_FailureCommitsNothing(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	s.shell(t, "echo text >file; ln -s file link")
	snap := s.snapshot(t)
	original := s.receive(t, formatV2, snap, btrfs.Snapshot{})
	for name, correct := range map[string]func(*receive.Draft) error{
		"beyond the end": func(d *receive.Draft) error { return d.Overwrite("file", 3, []byte("long")) },
		"symbolic link":  func(d *receive.Draft) error { return d.Overwrite("link", 0, []byte("x")) },
		"overtaken by a run": func(d *receive.Draft) error {
			s.receive(t, formatV2, s.snapshot(t), snap)
			return d.Overwrite("file", 0, []byte("x"))
		},
	} {
		if got, err := s.target.Repair(t.Context(), s.replica(t), correct); err == nil {
			t.Errorf("%s: committed %s", name, got.Dir)
		}
		s.wantNothingStaged(t)
		wantSame(t, s.at(snap), s.latest(t))
		wantSame(t, s.at(snap), s.data(t, original))
	}
}

func TestRepair_TakesOverName(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	s.shell(t, "echo text >file")
	snap := s.snapshot(t)
	original := s.receive(t, formatV2, snap, btrfs.Snapshot{})
	stale := s.replica(t)
	repaired, err := s.target.Repair(t.Context(), stale, func(d *receive.Draft) error { return d.Overwrite("file", 0, []byte("t")) })
	must(t, err)
	s.receive(t, formatV2, s.snapshot(t), snap)

	// A listing from before the repair must not reach the repaired copy through its name.
	must(t, s.target.WriteNote(stale, original, "damage", []byte("marked")))
	must(t, s.target.Delete(t.Context(), stale, original))
	now := s.replica(t)
	if len(now.Snapshots) != 3 || now.Snapshots[1].UUID != repaired.UUID || now.Snapshots[1].Dir != original.Dir {
		t.Fatalf("the snapshots are %+v, want the repaired one second and called %s", now.Snapshots, original.Dir)
	}
	for i, want := range []string{"marked", ""} {
		if note, err := s.target.ReadNote(now, now.Snapshots[i], "damage"); err != nil || string(note) != want {
			t.Errorf("the note of copy %d is %q, %v; want %q", i, note, err, want)
		}
	}
}

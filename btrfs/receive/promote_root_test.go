//go:build root

package receive_test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

func TestRestore_CreatesWritableShare(t *testing.T) {
	s, snaps := threeSnapshots(t)
	must(t, os.Mkdir(filepath.Join(s.pool.Path(), "home"), 0o755))
	before := s.replica(t)
	must(t, os.Mkdir(filepath.Join(s.pool.Path(), "home", "old"), 0o755)) // an empty directory is replaced
	for i, name := range []string{"rescue", "home/old"} {
		must(t, s.target.Restore(t.Context(), before.Snapshots[i], name))
		wantSame(t, s.at(snaps[i]), filepath.Join(s.pool.Path(), name))
		must(t, os.WriteFile(filepath.Join(s.pool.Path(), name, "new"), nil, 0o600))
	}
	for name, want := range map[string]error{
		"rescue": fs.ErrExist, "home": fs.ErrExist, "nowhere/rescue": fs.ErrNotExist,
		".btrmesh/x": fs.ErrInvalid, "../x": fs.ErrInvalid, "": fs.ErrInvalid,
	} {
		if err := s.target.Restore(t.Context(), before.Snapshots[0], name); !errors.Is(err, want) {
			t.Errorf("restore as %q: %v, want %v", name, err, want)
		}
		if _, err := s.target.Promote(t.Context(), before, before.Snapshots[0], name); !errors.Is(err, want) {
			t.Errorf("promote as %q: %v, want %v", name, err, want)
		}
	}
	after := s.replica(t)
	for i, snap := range after.Snapshots {
		if snap != before.Snapshots[i] {
			t.Errorf("was %+v\nis %+v", before.Snapshots[i], snap)
		}
		wantSame(t, s.at(snaps[i]), s.data(t, snap))
	}
	if after.Promoted != nil {
		t.Errorf("marked as promoted: %+v", after.Promoted)
	}
}

func TestTry_UsesTemporaryCopy(t *testing.T) {
	s, snaps := threeSnapshots(t)
	replica := s.replica(t)
	incoming := filepath.Join(s.pool.Path(), ".btrmesh", "incoming")
	failed := errors.New("it differs")
	for _, want := range []error{nil, failed} {
		err := s.target.Try(t.Context(), replica.Snapshots[1], func(root *os.File) error {
			entries, err := os.ReadDir(incoming)
			if err != nil || len(entries) != 1 {
				t.Fatalf("staging holds %v, %v", entries, err)
			}
			wantSame(t, s.at(snaps[1]), filepath.Join(incoming, entries[0].Name()))
			return want
		})
		if !errors.Is(err, want) {
			t.Errorf("Try() = %v, want %v", err, want)
		}
		if left, err := os.ReadDir(incoming); err != nil || len(left) != 0 {
			t.Errorf("remaining: %v, %v", left, err)
		}
	}
}

func TestPromote_MarksReplica(t *testing.T) {
	s, snaps := threeSnapshots(t)
	replica := s.replica(t)
	mark, err := s.target.Promote(t.Context(), replica, replica.Snapshots[2], shareName)
	must(t, err)
	share, err := s.pool.Share(t.Context(), shareName)
	must(t, err)
	want := receive.Promotion{Share: shareName, UUID: share.UUID, Snapshot: snaps[2].UUID, Of: s.share.UUID, At: mark.At}
	if mark != want || time.Since(mark.At) > time.Minute {
		t.Errorf("the mark is %+v, want %+v", mark, want)
	}
	wantSame(t, s.at(snaps[2]), share.Path)
	s.target = receive.NewTarget(s.pool, discard())
	if got := s.replica(t).Promoted; got == nil || *got != want {
		t.Errorf("found the mark %+v, want %+v", got, want)
	}
	again, err := s.target.Promote(t.Context(), replica, replica.Snapshots[2], "other")
	if again != want || !errors.Is(err, receive.ErrPromoted) {
		t.Errorf("promoted again: %+v, %v", again, err)
	}
	s.deleteShare(t, shareName)
	if got := s.replica(t).Promoted; got != nil {
		t.Errorf("still marked though the share is gone: %+v", got)
	}
	_, err = s.target.Promote(t.Context(), replica, replica.Snapshots[2], shareName)
	must(t, err)
	// A different share takes over at the source, as after a failback.
	next := s.snapshot(t)
	spec := s.spec(next, snaps[2])
	spec.ShareUUID = btrfs.UUID{1}
	s.receiveStream(t, spec, s.send(t, formatV1, next, snaps[2]))
	if got := s.replica(t).Promoted; got != nil {
		t.Errorf("still marked: %+v", got)
	}
	_, err = s.target.Promote(t.Context(), replica, replica.Snapshots[2], "other")
	must(t, err)
}

// deleteShare deletes a share on the target.
func (s *site) deleteShare(t *testing.T, name string) {
	t.Helper()
	share, err := s.pool.Share(t.Context(), name)
	must(t, err)
	must(t, s.pool.DeleteByID(share.ID))
}

// A kill between creating the share and marking the replica leaves the same state as a
// restore.
func TestPromote_RetryAfterKill(t *testing.T) {
	s, snaps := threeSnapshots(t)
	replica := s.replica(t)
	must(t, s.target.Restore(t.Context(), replica.Snapshots[2], "live"))
	mark, err := s.target.Promote(t.Context(), replica, replica.Snapshots[2], "live")
	must(t, err)
	share, err := s.pool.Share(t.Context(), "live")
	if err != nil || mark.UUID != share.UUID {
		t.Errorf("the mark is %+v, the share %+v, %v", mark, share, err)
	}
	wantSame(t, s.at(snaps[2]), share.Path)
}

func TestPromote_RejectsNameInUse(t *testing.T) {
	s, _ := threeSnapshots(t)
	replica := s.replica(t)
	must(t, s.target.Restore(t.Context(), replica.Snapshots[1], "older"))
	must(t, s.target.Restore(t.Context(), replica.Snapshots[2], "changed"))
	must(t, os.WriteFile(filepath.Join(s.pool.Path(), "changed", "new"), nil, 0o600))
	must(t, s.pool.SyncFS())
	must(t, os.MkdirAll(filepath.Join(s.pool.Path(), "directory", "inside"), 0o755))
	for _, name := range []string{"older", "changed", "directory"} {
		if _, err := s.target.Promote(t.Context(), replica, replica.Snapshots[2], name); !errors.Is(err, fs.ErrExist) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if mark := s.replica(t).Promoted; mark != nil {
		t.Errorf("marked: %+v", mark)
	}
}

func TestPromote_RetryAfterMarkerFailure(t *testing.T) {
	s, _ := threeSnapshots(t)
	replica := s.replica(t)
	must(t, exec.Command("chattr", "+i", replica.Path).Run())
	t.Cleanup(func() { _ = exec.Command("chattr", "-i", replica.Path).Run() }) // the flag may already be clear
	if _, err := s.target.Promote(t.Context(), replica, replica.Snapshots[2], "live"); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("%v, want ErrPermission", err)
	}
	must(t, exec.Command("chattr", "-i", replica.Path).Run())
	_, err := s.target.Promote(t.Context(), replica, replica.Snapshots[2], "live")
	must(t, err)
}

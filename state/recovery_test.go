package state

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/certs"
)

// openWithMirror opens the store and its mirror in the given state directory.
func openWithMirror(t *testing.T, above string) (*Store, Mended) {
	t.Helper()
	s, m, err := Open(filepath.Join(above, "state"), filepath.Join(above, "members"), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s, m
}

// The number of runs that populatedStore leaves in the tables and in the log.
const inTables, inLog = 20, 20

// populatedStore returns a store that has tables, a log and settings that must survive damage.
func populatedStore(t *testing.T, above string) *Store {
	t.Helper()
	identity, err := certs.CreateIdentity(filepath.Join(above, "identity.key"))
	if err != nil {
		t.Fatal(err)
	}
	genesis, err := identity.Genesis("nas-a", noon)
	if err != nil {
		t.Fatal(err)
	}
	s, _ := openWithMirror(t, above)
	update(t, s, func(tx *Tx) error {
		return errors.Join(
			tx.PutAppliance(Appliance{ID: identity.ID(), Name: "nas-a", ServiceOff: true}),
			tx.PutRecord(Record{Hash: genesis.Hash(), Raw: genesis.Bytes()}),
			tx.PutGrant(Grant{Peer: id(2), Pool: btrfs.UUID{3}, PoolName: "tank", QuotaBytes: 4}),
			tx.PutPeer(Peer{ID: id(2), Name: "nas-b", SetByHand: []string{"10.0.0.2:7945"}}),
			tx.PutTask(Task{Name: "photos", Share: "photos", EverySeconds: 300, Enabled: true}),
		)
	})
	for n := range uint64(inTables + inLog) {
		if n == inTables/2 || n == inTables {
			closed(t, s)
			s, _ = openWithMirror(t, above)
		}
		update(t, s, func(tx *Tx) error {
			return tx.PutRun(Run{Task: "photos", Number: n + 1, Side: Send, State: Done})
		})
	}
	return s
}

// wantRestored checks that all settings are present and returns the number of runs.
func wantRestored(t *testing.T, s *Store) (runs int) {
	t.Helper()
	err := s.View(func(tx *Tx) error {
		me, err := tx.Appliance()
		records, err1 := tx.Records()
		grants, err2 := tx.Grants()
		peers, err3 := tx.Peers()
		photos, _, err4 := tx.Task("photos")
		history, err5 := tx.Runs(RunFilter{})
		if me.Name != "nas-a" || !me.ServiceOff || len(records) != 1 || len(grants) != 1 || len(peers) != 1 || photos.EverySeconds != 300 {
			t.Errorf("there are %+v, %d records, %v, %v, %+v", me, len(records), grants, peers, photos)
		}
		runs = len(history)
		return errors.Join(err, err1, err2, err3, err4, err5)
	})
	if err != nil {
		t.Error(err)
	}
	return runs
}

// copyDir copies a state directory as it is on the disk now.
func copyDir(t *testing.T, from string) (to string) {
	t.Helper()
	to = t.TempDir()
	paths, err := filepath.Glob(filepath.Join(from, "state", "*"))
	if err = errors.Join(err, os.Mkdir(filepath.Join(to, "state"), 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, path := range append(paths, filepath.Join(from, "members")) {
		if filepath.Base(path) == ballastName {
			continue
		}
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		name, _ := filepath.Rel(from, path)
		write(t, filepath.Join(to, name), data)
	}
	return to
}

// write writes a file, storing trailing zeros as a hole.
func write(t *testing.T, path string, data []byte) {
	t.Helper()
	err := os.WriteFile(path, trimZeros(data), 0o600)
	if err = errors.Join(err, os.Truncate(path, int64(len(data)))); err != nil {
		t.Fatal(err)
	}
}

// corruptions returns named ways to damage a file's content. A nil function deletes the file.
func corruptions() map[string]func([]byte) []byte {
	all := map[string]func([]byte) []byte{
		"deleted":            nil,
		"empty":              func([]byte) []byte { return nil },
		"only its beginning": func(b []byte) []byte { return b[:min(len(b), 16)] },
		"last byte cut":      func(b []byte) []byte { return b[:max(0, len(b)-1)] },
		"all zero":           func(b []byte) []byte { return make([]byte, len(b)) },
		"grown":              func(b []byte) []byte { return append(b, "0123456789abcdef"...) },
	}
	for i := range 5 {
		all[fmt.Sprintf("flipped at %d/5", i)] = func(b []byte) []byte {
			if used := trimZeros(b); len(used) > 0 {
				used[len(used)*i/5] ^= 0x15
			}
			return b
		}
	}
	return all
}

// corruptFiles applies how to all matching files, or deletes them if how is nil.
func corruptFiles(t *testing.T, pattern string, how func([]byte) []byte) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if len(files) == 0 || err != nil {
		t.Fatalf("no %s: %v", pattern, err)
	}
	for _, file := range files {
		if how != nil {
			write(t, file, how(content(t, file)))
		} else if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
}

func TestMirror_RestoresLostStore(t *testing.T) {
	above := t.TempDir()
	closed(t, populatedStore(t, above))
	if err := os.RemoveAll(filepath.Join(above, "state")); err != nil {
		t.Fatal(err)
	}
	s, m := openWithMirror(t, above)
	defer closed(t, s)
	wantRestored(t, s)
	if want := (Restored{Records: 1, Tasks: 1, Grants: 1}); m.Restored != want || len(m.Damage) > 0 {
		t.Errorf("%+v", m)
	}
	_ = s.View(func(tx *Tx) error {
		if photos, _, _ := tx.Task("photos"); photos.NextRun <= inTables+inLog {
			t.Errorf("the next run has the number %d, which its target knows", photos.NextRun)
		}
		return nil
	})
}

func TestMirror_UpdatesOlderStore(t *testing.T) {
	above := t.TempDir()
	closed(t, populatedStore(t, above))
	old := copyDir(t, above)
	s, _ := openWithMirror(t, above)
	update(t, s, func(tx *Tx) error {
		return errors.Join(tx.DeleteGrant(id(2), btrfs.UUID{3}), tx.PutTask(Task{Name: "new"}))
	})
	closed(t, s)
	write(t, filepath.Join(old, "members"), content(t, filepath.Join(above, "members")))
	s, m := openWithMirror(t, old)
	defer closed(t, s)
	_ = s.View(func(tx *Tx) error {
		grants, _ := tx.Grants()
		runs, _ := tx.Runs(RunFilter{})
		if _, found, _ := tx.Task("new"); !found || len(grants) > 0 || len(runs) != inTables+inLog {
			t.Errorf("restored %+v; there are %v and %d runs", m.Restored, grants, len(runs))
		}
		return nil
	})
}

func TestMirror_TracksOnlySettings(t *testing.T) {
	above := t.TempDir()
	s := populatedStore(t, above)
	defer closed(t, s)
	before := content(t, filepath.Join(above, "members"))
	changed := func(change func(*Task)) bool {
		update(t, s, func(tx *Tx) error {
			photos, _, err := tx.Task("photos")
			change(&photos)
			return errors.Join(err, tx.PutTask(photos))
		})
		now := content(t, filepath.Join(above, "members"))
		defer func() { before = now }()
		return !bytes.Equal(before, now)
	}
	if changed(func(p *Task) { p.NextRun, p.FreshAt, p.Base = 2, noon, uuid(1) }) {
		t.Error("a run was mirrored")
	}
	if !changed(func(p *Task) { p.KeepTarget = "7" }) {
		t.Error("a setting was not mirrored")
	}
}

func TestMirror_RebuiltAfterDamage(t *testing.T) {
	above := t.TempDir()
	closed(t, populatedStore(t, above))
	path := filepath.Join(above, "members")
	intact := content(t, path)
	for i := 0; i < len(intact); i += 29 {
		flipped := bytes.Clone(intact)
		flipped[i] ^= 1
		c, _ := newCodec()
		if _, err := c.unpack(flipped); err == nil {
			t.Errorf("flipped at %d: not noticed", i)
		}
		if _, err := c.unpack(intact[:i]); err == nil {
			t.Errorf("cut at %d: not noticed", i)
		}
	}
	write(t, path, intact[:100])
	wantRecovered(t, above, inTables+inLog)
	if now := content(t, path); !bytes.Equal(now, intact) {
		t.Error("the rebuilt mirror differs from the original")
	}
}

func content(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// wantRecovered checks that the store opens, either has minRuns runs or reports damage, and is intact
// afterwards.
func wantRecovered(t *testing.T, above string, minRuns int) {
	t.Helper()
	s, m := openWithMirror(t, above)
	runs := wantRestored(t, s)
	if len(m.Damage) == 0 && runs < minRuns {
		t.Errorf("%d runs are left of %d, and no damage was found", runs, inTables+inLog)
	}
	update(t, s, func(tx *Tx) error {
		return tx.PutRun(Run{Task: "photos", Number: 99, Side: Send, State: Done})
	})
	if done, err := s.Check(); err != nil || done.Entries < runs {
		t.Errorf("checked %+v, %v", done, err)
	}
	closed(t, s)
	s, again := openWithMirror(t, above)
	defer closed(t, s)
	if now := wantRestored(t, s); now != runs+1 || len(again.Damage) > 0 {
		t.Errorf("after the next start %d runs of %d, %+v", now, runs+1, again)
	}
	aside, err := Aside(above)
	if len(aside) != len(m.Damage) || err != nil {
		t.Errorf("moved aside: %q, %v", aside, err)
	}
}

// Badger empties a log before it deletes the file.
func TestCheck_AcceptsLogThatIsBeingDeleted(t *testing.T) {
	above := t.TempDir()
	s, _ := openWithMirror(t, above)
	defer closed(t, s)
	log := filepath.Join(above, "state", "00000"+logExt)
	write(t, log, nil)
	if _, err := s.Check(); err != nil {
		t.Errorf("with an empty log: %v", err)
	}
	write(t, log, []byte("short"))
	if _, err := s.Check(); !errors.As(err, new(*DamagedError)) {
		t.Errorf("with a truncated log: %v, want damage", err)
	}
}

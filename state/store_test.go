package state

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dgraph-io/badger/v4"

	"btrmesh/certs"
)

func memory(t *testing.T) *Store {
	t.Helper()
	s, err := OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closed(t, s) })
	return s
}

func onDisk(t *testing.T, dir string) *Store {
	t.Helper()
	s, m, err := Open(dir, "", slog.New(slog.DiscardHandler))
	if err != nil || len(m.Damage) > 0 {
		t.Fatal(m.Damage, err)
	}
	return s
}

func closed(t *testing.T, s *Store) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

func update(t *testing.T, s *Store, fn func(*Tx) error) {
	t.Helper()
	if err := s.Update(fn); err != nil {
		t.Fatal(err)
	}
}

func TestOpen_CreatesAndReopens(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	s := onDisk(t, dir)
	update(t, s, func(tx *Tx) error {
		return tx.PutTask(Task{Name: "photos-nas-b", EverySeconds: 300})
	})
	closed(t, s)
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm() != 0o700 {
		t.Fatalf("mode %v, %v", info.Mode(), err)
	}
	s = onDisk(t, dir)
	defer closed(t, s)
	err = s.View(func(tx *Tx) error {
		got, ok, err := tx.Task("photos-nas-b")
		if !ok || got.EverySeconds != 300 {
			t.Errorf("read back %+v, %v", got, ok)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

func TestOpen_Locked(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	s := onDisk(t, dir)
	_, _, err := Open(dir, "", slog.New(slog.DiscardHandler))
	var locked *LockedError
	if !errors.As(err, &locked) || locked.PID != os.Getpid() {
		t.Errorf("second open: %v", err)
	}
	closed(t, s)
	closed(t, onDisk(t, dir))
}

func TestOpen_MissingParent(t *testing.T) {
	_, _, err := Open(filepath.Join(t.TempDir(), "no", "state"), "", slog.New(slog.DiscardHandler))
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestStore_Closed(t *testing.T) {
	s, err := OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	closed(t, s)
	closed(t, s)
	nothing := func(*Tx) error { return nil }
	if err := s.View(nothing); !errors.Is(err, badger.ErrDBClosed) {
		t.Errorf("view: %v", err)
	}
	if err := s.Update(nothing); !errors.Is(err, badger.ErrDBClosed) {
		t.Errorf("update: %v", err)
	}
}

func TestUpdate_RollsBack(t *testing.T) {
	s := memory(t)
	stop := errors.New("stop")
	err := s.Update(func(tx *Tx) error {
		return errors.Join(tx.PutTask(Task{Name: "a"}), stop)
	})
	if !errors.Is(err, stop) {
		t.Errorf("got %v", err)
	}
	_ = s.View(func(tx *Tx) error {
		if _, ok, err := tx.Task("a"); ok || err != nil {
			t.Errorf("task is there: %v, %v", ok, err)
		}
		return nil
	})
}

func TestView_RejectsWrites(t *testing.T) {
	s := memory(t)
	if err := s.View(func(tx *Tx) error { return tx.PutTask(Task{Name: "a"}) }); err == nil {
		t.Error("written in a view")
	}
}

// count increments the number that nextRun returns.
func count(tx *Tx) error { return countRun(tx, "a") }

func countRun(tx *Tx, name string) error {
	task, _, err := tx.Task(name)
	if err != nil {
		return err
	}
	task.Name = name
	task.NextRun++
	return tx.PutTask(task)
}

func nextRun(t *testing.T, s *Store) uint64 {
	t.Helper()
	var n uint64
	err := s.View(func(tx *Tx) error {
		task, _, err := tx.Task("a")
		n = task.NextRun
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestUpdate_Concurrent(t *testing.T) {
	s := memory(t)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 50 {
				if err := s.Update(count); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if n := nextRun(t, s); n != 400 {
		t.Errorf("counted %d of 400", n)
	}
}

func TestOpenMemory_Synctest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := memory(t)
		for range 24 {
			time.Sleep(time.Hour)
			update(t, s, count)
		}
		if n := nextRun(t, s); n != 24 {
			t.Errorf("counted %d of 24", n)
		}
	})
}

func TestOpenMemory_ExceedsMemtables(t *testing.T) {
	s := memory(t)
	blob := strings.Repeat("x", 30<<10)
	for i := range 1500 { // 45 MB
		peer := certs.ID{0: byte(i), 1: byte(i >> 8), 31: 1}
		update(t, s, func(tx *Tx) error { return tx.PutPeer(Peer{ID: peer, Name: blob}) })
	}
	_ = s.View(func(tx *Tx) error {
		if peers, err := tx.Peers(); len(peers) != 1500 || err != nil {
			t.Errorf("%d peers, %v", len(peers), err)
		}
		return nil
	})
}

func TestOpen_DetectsDamagedTable(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	s := onDisk(t, dir)
	for i := range 20 {
		update(t, s, func(tx *Tx) error { return tx.PutTask(Task{Name: fmt.Sprintf("task-%d", i)}) })
	}
	closed(t, s) // writes the memtable as a table
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatalf("no table: %v", err)
	}
	data, err := os.ReadFile(tables[0])
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)/3] ^= 0x10
	if err := os.WriteFile(tables[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
	s, m, err := Open(dir, "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	closed(t, s)
	if len(m.Damage) != 1 {
		t.Error("a damaged table was opened")
	}
}

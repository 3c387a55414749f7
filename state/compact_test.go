package state

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// openSmall opens a store with small tables, so that a test fills many, and without synchronous writes.
func openSmall(t *testing.T, dir string) *Store {
	t.Helper()
	if err := makeDir(dir); err != nil {
		t.Fatal(err)
	}
	s, err := open(smallOptions(dir).WithMemTableSize(512<<10).WithSyncWrites(false), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// fill performs n writes of 8 KiB, cycling through ten peers.
func fill(t *testing.T, s *Store, n int) {
	t.Helper()
	for i := range n {
		update(t, s, func(tx *Tx) error {
			return tx.PutPeer(Peer{ID: id(byte(1 + i%10)), Name: name(i)})
		})
	}
}

func unsorted(s *Store) int { return s.db.Levels()[0].NumTables }

func name(i int) string { return fmt.Sprint(i, " ", strings.Repeat("x", 8<<10)) }

// wantFilled checks that each of the ten peers has its last value after n writes.
func wantFilled(t *testing.T, s *Store, n int) {
	t.Helper()
	err := s.View(func(tx *Tx) error {
		for i := n - 10; i < n; i++ {
			p, _, err := tx.Peer(id(byte(1 + i%10)))
			if err != nil {
				return err
			}
			if p.Name != name(i) {
				t.Errorf("peer %d is %.20q, want %.20q", i%10, p.Name, name(i))
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

//test:full
func TestStore_WritesWithoutCompaction(t *testing.T) {
	s := openSmall(t, filepath.Join(t.TempDir(), "state"))
	defer closed(t, s)
	const n = 3000
	fill(t, s, n)
	if got := unsorted(s); got < 5*compactAt {
		t.Errorf("%d tables: not far beyond what is compacted", got)
	}
	wantFilled(t, s, n)
}

//test:full
func TestCompact_BoundsSize(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	s := openSmall(t, dir)
	const n = 6000 // 48 MiB written, 80 KiB live
	ctx, stop := context.WithCancel(t.Context())
	compacted := make(chan error, 1)
	go func() {
		for ctx.Err() == nil {
			if err := s.Compact(ctx); err != nil {
				compacted <- err
				return
			}
			time.Sleep(time.Millisecond)
		}
		compacted <- nil
	}()
	fill(t, s, n)
	stop()
	if err := errors.Join(<-compacted, s.Compact(t.Context())); err != nil {
		t.Fatal(err)
	}
	if got := unsorted(s); got >= compactAt {
		t.Errorf("%d tables in level zero", got)
	}
	wantFilled(t, s, n)
	closed(t, s)
	if got := tableBytes(t, dir); got > 8<<20 {
		t.Errorf("%d KiB of tables for 80 KiB", got>>10)
	}
	s = openSmall(t, dir)
	defer closed(t, s)
	wantFilled(t, s, n)
}

func TestCompact_MergesTablesFromRestarts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	for range compactAt + 2 {
		s := openSmall(t, dir)
		fill(t, s, 10)
		closed(t, s)
	}
	s := openSmall(t, dir)
	defer closed(t, s)
	if got := unsorted(s); got < compactAt {
		t.Fatalf("%d tables before", got)
	}
	if err := s.Compact(t.Context()); err != nil {
		t.Error(err)
	}
	if got := unsorted(s); got != 0 {
		t.Errorf("%d tables after", got)
	}
	wantFilled(t, s, 10)
}

// tableBytes returns the total size of the tables in dir.
func tableBytes(t *testing.T, dir string) int64 {
	t.Helper()
	var sum int64
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".sst" {
			return err
		}
		info, err := e.Info()
		if err == nil {
			sum += info.Size()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

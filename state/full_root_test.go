//go:build root

package state

import (
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/btrfstest"
)

// fillUp fills a pool with one file and returns its path.
func fillUp(t *testing.T, pool string) (file string) {
	t.Helper()
	file = filepath.Join(pool, "fill")
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	for size := 1 << 20; size >= 4096; size /= 16 {
		block := []byte(strings.Repeat("0123456789abcdef", size/16))
		for err = nil; err == nil; {
			_, err = f.Write(block)
		}
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
	return file
}

func put(s *Store, n uint64) error {
	return s.Update(func(tx *Tx) error {
		return tx.PutTask(Task{Name: "a", NextRun: n, Share: strings.Repeat("x", 200)})
	})
}

func wantFull(t *testing.T, err error) {
	t.Helper()
	if _, ok := errors.AsType[*FullError](err); !ok {
		t.Fatalf("%v, want a FullError", err)
	}
}

func openOn(t *testing.T, pool string) *Store {
	t.Helper()
	s, _, err := Open(filepath.Join(pool, "state"), "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestStore_FullDisk(t *testing.T) {
	disk := btrfstest.NewPool(t, btrfstest.PoolOptions{Size: 512 << 20})
	pool := disk.Path()
	s := openOn(t, pool)
	acknowledged := uint64(0)
	write := func(n int) error {
		for range n {
			if err := put(s, acknowledged+1); err != nil {
				return err
			}
			acknowledged++
		}
		return nil
	}
	if err := write(100); err != nil {
		t.Fatal(err)
	}
	fill := fillUp(t, pool)
	if err := write(100); err != nil { // uses the space freed by the ballast
		t.Fatal(err)
	}
	fillUp(t, filepath.Join(pool, "state")) // consume that space too
	wantFull(t, write(1))
	wantFull(t, s.Writable())
	if got := nextRun(t, s); got != acknowledged {
		t.Errorf("on the full disk NextRun = %d, want %d", got, acknowledged)
	}
	wantFull(t, s.Close())
	if err := errors.Join(os.Remove(fill), os.Remove(filepath.Join(pool, "state/fill")), disk.SyncFS()); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(write(100), s.Close()); err != nil { // writes succeed again without reopening
		t.Fatal(err)
	}
	s = openOn(t, pool)
	if got := nextRun(t, s); got != acknowledged {
		t.Errorf("after the restart NextRun = %d, want %d", got, acknowledged)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestOpen_FullDiskUsesBallast(t *testing.T) {
	pool := btrfstest.NewPool(t, btrfstest.PoolOptions{Size: 512 << 20}).Path()
	s := openOn(t, pool)
	if err := errors.Join(put(s, 7), s.Close()); err != nil {
		t.Fatal(err)
	}
	fillUp(t, pool)
	s = openOn(t, pool)
	if got := nextRun(t, s); got != 7 {
		t.Errorf("NextRun = %d, want 7", got)
	}
	if err := errors.Join(put(s, 8), s.Close()); err != nil {
		t.Fatal(err)
	}
	fillUp(t, filepath.Join(pool, "state"))
	_, _, err := Open(filepath.Join(pool, "state"), "", slog.New(slog.DiscardHandler))
	wantFull(t, err)
	if text := err.Error(); !strings.Contains(text, "are needed") {
		t.Errorf("the error is %s", text)
	}
}

func runBtrfs(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "btrfs", args...).CombinedOutput(); err != nil {
		t.Fatalf("btrfs %q: %v: %s", args, err, out)
	}
}

// fillQuota writes a file until its quota group is full, and returns its path.
func fillQuota(t *testing.T, dir string) (file string) {
	t.Helper()
	f, err := os.CreateTemp(dir, "fill")
	if err != nil {
		t.Fatal(err)
	}
	for size := 1 << 20; size >= 4096; size /= 16 {
		block := make([]byte, size)
		for err = nil; err == nil; {
			_, err = f.Write(block)
		}
	}
	if closeErr := f.Close(); closeErr != nil || !errors.Is(err, syscall.EDQUOT) {
		t.Fatal(err, closeErr)
	}
	return f.Name()
}

//test:full
func TestStore_FullQuotaGroup(t *testing.T) {
	for name, c := range map[string]struct {
		group string
		limit []string
	}{
		"Own":       {"0/256", []string{"96M"}},
		"Exclusive": {"0/256", []string{"-e", "96M"}},
		"Ancestor":  {"2/1", []string{"96M"}},
	} {
		t.Run(name, func(t *testing.T) {
			disk := btrfstest.NewPool(t, btrfstest.PoolOptions{Size: 512 << 20})
			pool := disk.Path()
			home := filepath.Join(pool, "home")
			runBtrfs(t, "quota", "enable", pool)
			runBtrfs(t, "quota", "rescan", "-W", pool)
			runBtrfs(t, "qgroup", "create", "1/1", pool)
			runBtrfs(t, "qgroup", "create", "2/1", pool)
			runBtrfs(t, "qgroup", "assign", "1/1", "2/1", pool)
			runBtrfs(t, "subvolume", "create", "-i", "1/1", home)
			runBtrfs(t, slices.Concat([]string{"qgroup", "limit"}, c.limit, []string{c.group, pool})...)
			s := openOn(t, home)
			first := fillQuota(t, home)
			if err := put(s, 1); err != nil { // uses the space freed by the ballast
				t.Fatal(err)
			}
			fillQuota(t, home)
			err := put(s, 2)
			wantFull(t, err)
			if !strings.Contains(err.Error(), "quota group "+c.group) {
				t.Errorf("the error is %v", err)
			}
			wantFull(t, s.Writable())
			if got := nextRun(t, s); got != 1 {
				t.Errorf("in the full group NextRun = %d, want 1", got)
			}
			_, _, err = Open(home, "", slog.New(slog.DiscardHandler))
			wantFull(t, err)

			if err := errors.Join(os.Remove(first), disk.SyncFS(), put(s, 3)); err != nil {
				t.Fatal(err)
			}
			runBtrfs(t, "qgroup", "limit", "1M", c.group, pool) // far below its usage
			wantFull(t, put(s, 4))
			runBtrfs(t, "qgroup", "limit", "none", c.group, pool)
			if err := errors.Join(put(s, 5), s.Close()); err != nil {
				t.Fatal(err)
			}
			s = openOn(t, home)
			if got := nextRun(t, s); got != 5 {
				t.Errorf("after the restart NextRun = %d, want 5", got)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

//go:build root

package btrfs_test

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"

	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

func TestRecord_IsReplacedAndRemoved(t *testing.T) {
	pool := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	for _, content := range [][]byte{bytes.Repeat([]byte("0123456789"), 5000), []byte("short")} {
		if err := pool.WriteRecord("one", content, len(content) < 100); err != nil {
			t.Fatal(err)
		}
		if got, err := pool.ReadRecord("one"); err != nil || !bytes.Equal(got, content) {
			t.Errorf("read %d bytes, %v, want %d", len(got), err, len(content))
		}
	}
	if err := pool.WriteRecord("one", make([]byte, 1<<20), false); err == nil {
		t.Error("an oversize record was accepted")
	}
	if names, err := pool.RecordNames(); err != nil || !slices.Equal(names, []string{"one"}) {
		t.Errorf("the records are %q, %v", names, err)
	}
	for range 2 {
		if err := pool.RemoveRecord("one", true); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := pool.ReadRecord("one"); err != nil || got != nil {
		t.Errorf("the removed record has %q, %v", got, err)
	}
}

// A restore may write files in the same transaction as its record.
func TestRecordWritten_DividesEarlierFilesFromLaterOnes(t *testing.T) {
	pool := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, pool, "restored")
	hasNewerFilesAfter := func(step func() error) bool {
		t.Helper()
		if err := step(); err != nil {
			t.Fatal(err)
		}
		if _, err := pool.Generation(t.Context(), share); err != nil {
			t.Fatal(err)
		}
		written, err := pool.RecordWritten("restored")
		if err != nil {
			t.Fatal(err)
		}
		sum, err := pool.NewerFiles(t.Context(), share, written)
		if err != nil {
			t.Fatal(err)
		}
		return sum != 0
	}
	write := func() error { return os.WriteFile(share.Path+"/file", make([]byte, 1<<20), 0o600) }
	if hasNewerFilesAfter(func() error { return errors.Join(write(), pool.WriteRecord("restored", []byte("{}"), true)) }) {
		t.Error("a file from before the record counts")
	}
	if !hasNewerFilesAfter(write) {
		t.Error("a later change does not count")
	}
}

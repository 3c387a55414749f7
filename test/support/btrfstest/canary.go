package btrfstest

import (
	"os"
	"path/filepath"
	"testing"
)

// Canary returns a temporary directory that contains one file, named "file". The test fails
// if either has changed when it ends. Point symlinks and hostile paths at a canary, so that a
// bug in code that runs as root is detected and cannot damage the machine.
func Canary(tb testing.TB) string {
	tb.Helper()
	dir := tb.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), []byte("untouched"), 0o600); err != nil {
		tb.Fatal(err)
	}
	before, err := Digest(dir)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		after, err := Digest(dir)
		if err != nil {
			tb.Errorf("read canary: %v", err)
		} else if after.Sum() != before.Sum() {
			tb.Errorf("canary was modified:\n%s", Diff(before, after))
		}
	})
	return dir
}

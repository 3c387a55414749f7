package btrfs

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestLookup_DistinguishesMissingFromUnreadable(t *testing.T) {
	dir, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	wantResult := func(want error) {
		t.Helper()
		if _, err := isStub(dir, "name"); !errors.Is(err, want) {
			t.Errorf("isStub() = %v, want %v", err, want)
		}
		if err := (&Pool{dir: dir}).checkFree("name", 0); !errors.Is(err, want) {
			t.Errorf("checkFree() = %v, want %v", err, want)
		}
	}
	wantResult(nil)
	if err := dir.Close(); err != nil {
		t.Fatal(err)
	}
	wantResult(unix.EBADF)
}

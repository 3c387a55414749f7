//go:build root

package monitor

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// The owner of the source finds a rotten block on the target and one in a vault, and repairs the replica by the hint.
//
//test:full
func TestVerify_DrillWithDamagedCopies(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	const marker = "this block will rot "
	if err := os.WriteFile(filepath.Join(share, "letter"), bytes.Repeat([]byte(marker), 1000), 0o600); err != nil {
		t.Fatal(err)
	}
	lab.Fill(t, share, "film", 1<<20)
	vault := filepath.Join(btrfstest.NewPool(t, btrfstest.PoolOptions{Size: lab.PoolSize}).Path(), "vault")
	a.Must("vault", "add", "usb", vault, "--key-file", filepath.Join(t.TempDir(), "key"), "--yes")
	a.Must("task", "add", "photos", "--to", "nas-b", "--every", "1d")
	a.Must("task", "add", "photos", "--to", "usb", "--every", "1d")
	a.RunAll()
	wantMarks := func(exit int, want string) (diagnostics string) {
		t.Helper()
		out, diagnostics, code := a.Run("verify", "photos")
		var marks string
		for line := range strings.Lines(out) {
			marks += strings.Fields(line)[0]
		}
		if code != exit || marks != want {
			t.Fatalf("verify exits with %d, want %d and the marks %s:\n%s%s", code, exit, want, out, diagnostics)
		}
		return diagnostics
	}
	wantMarks(problem.ExitOK, "✓✓")

	btrfstest.Corrupt(t, b.Pool, []byte(marker))
	if got := wantMarks(problem.ExitFailure, "✗✓"); !strings.Contains(got, "letter") ||
		!strings.Contains(got, "on nas-b: sudo btrmesh replica repair photos@nas-a") {
		t.Errorf("the error names no file or no repair:\n%s", got)
	}
	b.Must("replica", "repair", "photos@nas-a")
	wantMarks(problem.ExitOK, "✓✓")

	lab.MustRun(t, "sh", "-ec", `pack=$(find "$0/data" -type f -size +500k | head -n 1); chmod u+w "$pack"
		printf rotten | dd of="$pack" bs=1 seek=1000 conv=notrunc`, vault)
	wantMarks(problem.ExitFailure, "✓✗")
}

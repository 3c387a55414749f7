//go:build root

package replicate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestNestedSubvolume_EmptyInReplicaAndReported(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	albums := filepath.Join(share, "albums")
	write := func(name string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(albums, name), []byte("x"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(albums, 0o755); err != nil {
		t.Fatal(err)
	}
	write("before")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600", "--recursive=false")
	a.Must("task", "run", "photos-nas-b", "--wait")

	if err := os.RemoveAll(albums); err != nil {
		t.Fatal(err)
	}
	lab.MustRun(t, "btrfs", "-q", "subvolume", "create", albums)
	write("inside")
	a.Must("task", "run", "photos-nas-b", "--wait")
	if inside, err := os.ReadDir(filepath.Join(b.Newest("nas-a", "photos"), "albums")); err != nil || len(inside) != 0 {
		t.Errorf("the replica has %v there, %v, want an empty directory", inside, err)
	}
	const warning = "photos is only partly replicated"
	const hint = "btrmesh task add tank:photos/albums --to nas-b --pool tank --every 1h"
	for _, command := range [][]string{{"status"}, {"status", "photos"}} {
		if out := a.Must(command...); !strings.Contains(out, warning) || !strings.Contains(out, hint) {
			t.Errorf("%v lacks the warning %q or its hint:\n%s", command, warning, out)
		}
	}
	if _, _, code := a.Run("status", "--check"); code == 0 {
		t.Error("status --check passes although the copy is incomplete")
	}

	a.Must(strings.Fields(hint)[1:]...)
	lab.WantShares("safe safe", a)
	if out := a.Must("status", "--verbose"); strings.Contains(out, "nested") {
		t.Errorf("status still warns after the subvolume got its own task:\n%s", out)
	}
}

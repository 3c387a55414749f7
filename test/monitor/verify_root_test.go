//go:build root

package monitor

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

//test:full
func TestVerify_DetectsCorruptionOnEitherSide(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	lab.Mutate(t, share, 1, 600)
	for name, text := range map[string]string{"here": "on the disk of the source ", "there": "on the disk of the target "} {
		if err := os.WriteFile(filepath.Join(share, name), bytes.Repeat([]byte(text), 1000), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	out := b.Must("verify", "photos@nas-a", "--deep=false")
	if !strings.Contains(out, "1 of 1 snapshots are as they were received") {
		t.Errorf("verify printed: %s", out)
	}
	if out := b.Must("verify", "photos@nas-a", "--deep"); !strings.Contains(out, "equals the source") {
		t.Errorf("verify --deep printed: %s", out)
	}
	btrfstest.Corrupt(t, b.Pool, []byte("on the disk of the target "))
	b.FindsDamage("there: cannot be read on the target", "photos@nas-a", "--deep")
	b.FindsDamage("in pool tank on nas-b", "photos@nas-a", "--deep")
	a.FindsDamage("there: cannot be read on the target", "photos")
	btrfstest.Corrupt(t, a.Pool, []byte("on the disk of the source "))
	b.FindsDamage("here: cannot be read on the source", "photos@nas-a", "--deep")
	if out, _, code := b.Run("status", "--check"); code != 11 ||
		!strings.Contains(out, "photos@nas-a on nas-b:tank is damaged") {
		t.Errorf("status: exit %d: %s", code, out)
	}
	a.Must("task", "run", "photos-nas-b", "--wait") // replication continues despite the corruption
}

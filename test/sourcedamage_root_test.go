//go:build root

package test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func TestTaskRestore_FetchesGoodCopyOfDamagedSnapshot(t *testing.T) {
	a, b, share := twoPaired(t)
	marker := []byte("on the disk of the source ")
	content := bytes.Repeat(marker, 1000)
	if err := os.WriteFile(filepath.Join(share, "file"), content, 0o600); err != nil {
		t.Fatal(err)
	}
	fill(t, share, "large", 4<<20)
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "photos-nas-b", "--wait")
	btrfstest.Corrupt(t, a.pool, marker)

	_, hints, _ := b.run("replica", "verify", "photos@nas-a", "--deep")
	if !strings.Contains(hints, "on nas-a: sudo btrmesh task restore photos-nas-b") || strings.Contains(hints, "--full") {
		t.Errorf("verify should suggest a restore and no full run:\n%s", hints)
	}
	a.must("task", "restore", "photos-nas-b", "--as", "photos-restored")
	if got, err := os.ReadFile(share + "-restored/file"); err != nil || !bytes.Equal(got, content) {
		t.Fatalf("the restored file has %d bytes, %v", len(got), err)
	}

	mustRun(t, "mv", share, share+"-damaged")
	mustRun(t, "mv", share+"-restored", share)
	a.must("task", "run", "photos-nas-b", "--wait")
	if run := items[control.Run](a, "task", "history", "photos-nas-b")[0]; run.StreamBytes > 1<<20 {
		t.Errorf("the run after the restore sent %d bytes", run.StreamBytes)
	}
	b.must("replica", "verify", "photos@nas-a", "--deep")
}

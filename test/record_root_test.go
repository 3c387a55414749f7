//go:build root

package test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func TestFullPool_PinsAndAlarmsCanBeRemoved(t *testing.T) {
	l := newLabOf(t, 512<<20, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	a.start()
	b.start()
	pair(a, b)
	photos := a.share("photos")
	rewrite := func(content string) {
		for i := range 20 {
			if err := os.WriteFile(filepath.Join(photos, fmt.Sprint(i)), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	rewrite("good")
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "photos-nas-b", "--wait")
	b.must("snapshot", "pin", "photos@nas-a", "latest")
	rewrite("encrypted")
	a.must("task", "run", "photos-nas-b", "--wait")
	alarmed := func() string { return items[control.Replica](b, "replica", "list")[0].MassChange.Snapshot }
	b.eventually(time.Minute, "the alarm", func() bool { return alarmed() != "" })
	pinned := alarmed()

	b.fillUp("other data")
	b.must("replica", "acknowledge", "photos@nas-a")
	b.must("snapshot", "unpin", "photos@nas-a", pinned)
	b.must("snapshot", "delete", "photos@nas-a", pinned, "--yes")
	if left := items[control.ReplicaSnapshot](b, "replica", "snapshots", "photos@nas-a"); len(left) != 1 || left[0].Name == pinned {
		t.Errorf("the snapshots are %+v", left)
	}
}

// A restored share inherits the transaction ID of the old state, which must not make later snapshots look older.
func TestRollback_UnchangedShareIsNotSentAgain(t *testing.T) {
	a, b, share := twoPaired(t)
	fill(t, share, "kept", 1<<20)
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "photos-nas-b", "--wait")
	old := items[control.ReplicaSnapshot](b, "replica", "snapshots", "photos@nas-a")[0].Name
	fill(t, share, "unwanted", 1<<20)
	a.must("task", "run", "photos-nas-b", "--wait")

	a.must("task", "restore", "photos-nas-b", "--snapshot", old, "--as", "photos-restored")
	mustRun(t, "mv", share, share+"-old")
	mustRun(t, "mv", share+"-restored", share)
	for range 4 {
		a.must("task", "run", "photos-nas-b", "--wait")
	}
	if snapshots := items[control.ReplicaSnapshot](b, "replica", "snapshots", "photos@nas-a"); len(snapshots) != 3 {
		t.Errorf("the replica has %d snapshots, want 3", len(snapshots))
	}
}

func TestSourceDamage_EndsOnceTheFileIsRestored(t *testing.T) {
	a, b, share := twoPaired(t)
	marker := []byte("on the disk of the source ")
	content := bytes.Repeat(marker, 1000)
	if err := os.WriteFile(filepath.Join(share, "file"), content, 0o600); err != nil {
		t.Fatal(err)
	}
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "photos-nas-b", "--wait")
	btrfstest.Corrupt(t, a.pool, marker)
	b.run("replica", "verify", "photos@nas-a", "--deep")
	wantShares("source_damaged", a)
	status := func() control.Status {
		answer, err := control.Call(t.Context(), a.client, control.RouteStatus, control.StatusRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return answer.Value
	}
	mentionsVerify := func(c control.Condition) bool { return strings.Contains(strings.Join(c.Hints, "\n"), "replica verify") }
	if warnings := status().Warnings; !slices.ContainsFunc(warnings, mentionsVerify) {
		t.Errorf("no hint leads to the damaged files: %+v", warnings)
	}

	a.must("file", "restore", "photos/file", "--overwrite")
	a.must("task", "run", "photos-nas-b", "--wait")
	a.eventually(3*time.Minute, "another verification", func() bool { return status().Protection[0].State == "safe" })
	if got, err := os.ReadFile(filepath.Join(share, "file")); err != nil || !bytes.Equal(got, content) {
		t.Errorf("the restored file has %d bytes, %v", len(got), err)
	}
}

//go:build root

package protect

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

//test:full
func TestFullPool_PinsAndAlarmsCanBeRemoved(t *testing.T) {
	l := lab.NewWithPoolSize(t, 512<<20, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	photos := a.Share("photos")
	rewrite := func(content string) {
		for i := range 20 {
			if err := os.WriteFile(filepath.Join(photos, fmt.Sprint(i)), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	rewrite("good")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	b.Must("snapshot", "pin", "photos@nas-a", "latest")
	rewrite("encrypted")
	a.Must("task", "run", "photos-nas-b", "--wait")
	alarmed := func() string { return lab.Items[control.Replica](b, "replica", "list")[0].MassChange.Snapshot }
	b.Eventually(time.Minute, "the alarm", func() bool { return alarmed() != "" })
	pinned := alarmed()

	b.FillUp("other data")
	b.Must("acknowledge", "photos@nas-a")
	b.Must("snapshot", "unpin", "photos@nas-a", pinned)
	b.Must("snapshot", "delete", "photos@nas-a", pinned, "--yes")
	if left := lab.Items[control.Snapshot](b, "snapshot", "list", "photos@nas-a"); len(left) != 1 || left[0].Name == pinned {
		t.Errorf("the snapshots are %+v", left)
	}
}

// A restored share inherits the transaction ID of the old state, which must not make later snapshots look older.
//
//test:full
func TestRollback_UnchangedShareIsNotSentAgain(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	lab.Fill(t, share, "kept", 1<<20)
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	old := lab.Items[control.Snapshot](b, "snapshot", "list", "photos@nas-a")[0].Name
	lab.Fill(t, share, "unwanted", 1<<20)
	a.Must("task", "run", "photos-nas-b", "--wait")

	a.Must("restore", "photos-nas-b", "--at", old, "--as", "photos-restored")
	lab.MustRun(t, "mv", share, share+"-old")
	lab.MustRun(t, "mv", share+"-restored", share)
	for range 4 {
		a.Must("task", "run", "photos-nas-b", "--wait")
	}
	if snapshots := lab.Items[control.Snapshot](b, "snapshot", "list", "photos@nas-a"); len(snapshots) != 3 {
		t.Errorf("the replica has %d snapshots, want 3", len(snapshots))
	}
}

//test:full
func TestSourceDamage_EndsOnceTheFileIsRestored(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	marker := []byte("on the disk of the source ")
	content := bytes.Repeat(marker, 1000)
	if err := os.WriteFile(filepath.Join(share, "file"), content, 0o600); err != nil {
		t.Fatal(err)
	}
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	btrfstest.Corrupt(t, a.Pool, marker)
	b.Run("verify", "photos@nas-a", "--deep")
	lab.WantShares("source_damaged", a)
	status := func() control.Status {
		answer, err := control.Call(t.Context(), a.Client, control.RouteStatus, control.StatusRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return answer.Value
	}
	mentionsVerify := func(c control.Condition) bool {
		return strings.Contains(strings.Join(c.Hints.Strings(), "\n"), "verify")
	}
	if warnings := status().Warnings; !slices.ContainsFunc(warnings, mentionsVerify) {
		t.Errorf("no hint leads to the damaged files: %+v", warnings)
	}

	a.Must("restore", "photos/file", "--overwrite")
	a.Must("task", "run", "photos-nas-b", "--wait")
	a.Eventually(3*time.Minute, "another verification", func() bool { return status().Protection[0].State == "safe" })
	if got, err := os.ReadFile(filepath.Join(share, "file")); err != nil || !bytes.Equal(got, content) {
		t.Errorf("the restored file has %d bytes, %v", len(got), err)
	}
}

//go:build root

package replicate

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

const deltaTask = "photos-nas-b"

func insertAt(d *lab.Document, offset int) {
	d.T.Helper()
	d.Data = slices.Insert(d.Data, offset, []byte("inserted")...)
	d.Save()
}

// replicatedDocument creates a document and its first copy.
func replicatedDocument(t *testing.T, source *lab.Appliance, share string) *lab.Document {
	t.Helper()
	d := lab.NewDocument(t, share)
	source.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	source.Must("task", "run", deltaTask, "--wait")
	return d
}

// wantDelta runs the task, compares the replica, and checks whether the document was sent as a delta.
func wantDelta(t *testing.T, source, target *lab.Appliance, want bool) {
	t.Helper()
	source.Must("task", "run", deltaTask, "--wait")
	lab.WantEqual(source, target, deltaTask, "photos")
	runs := source.Sends(deltaTask)
	run := runs[slices.IndexFunc(runs, func(r control.Run) bool { return r.Result == control.ResultOK })]
	if (run.SavedBytes > 1<<20) != want || (run.DataBytes < 64<<10) != want {
		t.Errorf("run %d sent %d bytes and saved %d; want a delta: %v", run.Number, run.DataBytes, run.SavedBytes, want)
	}
}

//test:full
func TestDelta_FollowsTaskSetting(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	d := replicatedDocument(t, a, share)
	a.Refuses(2, "auto or off", "task", "edit", deltaTask, "--delta", "on")
	for _, mode := range []string{"off", "auto"} {
		if out := a.Must("task", "edit", deltaTask, "--delta", mode); !strings.Contains(out, "delta") {
			t.Errorf("task edit printed: %s", out)
		}
		insertAt(d, 1<<20)
		wantDelta(t, a, b, mode == "auto")
	}
	if out := a.Must("task", "history", deltaTask); !strings.Contains(out, "delta saved 2.0") {
		t.Errorf("task history printed: %s", out)
	}
}

//test:full
func TestDelta_ReachesPreviousRelease(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Start()
	b.StartRelease(lab.PreviousRelease())
	lab.Pair(a, b)
	d := replicatedDocument(t, a, a.Share("photos"))
	d.Data = append(d.Data, make([]byte, 1<<20)...)
	insertAt(d, 1<<20+5) // an aligned clone, an unaligned one and a hole
	wantDelta(t, a, b, true)
	wantFallback(t, a, b, d, 0)
}

//test:full
func TestDelta_FallsBackIfTargetCannotReadParent(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	wantFallback(t, a, b, replicatedDocument(t, a, share), 1<<20) // the damage is in an aligned clone
}

// wantFallback damages the replica unnoticed, and expects a failed delta, a plain run and then deltas again.
func wantFallback(t *testing.T, source, target *lab.Appliance, d *lab.Document, editAt int) {
	t.Helper()
	btrfstest.Corrupt(t, target.Pool, d.Data[:64])
	lab.MustRun(t, "dd", "if="+filepath.Join(target.Newest("nas-a", "photos"), "document"), "iflag=nocache", "count=0")
	insertAt(d, editAt)
	source.Run("task", "run", deltaTask, "--wait") // the history has the result
	wantDelta(t, source, target, false)
	isUnreadable := func(r control.Run) bool { return strings.Contains(r.Reason.String(), syscall.EIO.Error()) }
	if runs := source.Sends(deltaTask); !slices.ContainsFunc(runs, isUnreadable) {
		t.Errorf("no run reports the read error: %+v", runs)
	}
	insertAt(d, 0)
	wantDelta(t, source, target, true)
}

//test:full
func TestDelta_IsNotUsedForDamagedReplica(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	d := replicatedDocument(t, a, share)
	btrfstest.Corrupt(t, b.Pool, d.Data[:64])
	b.FindsDamage("cannot be read on the target", "photos@nas-a", "--deep")
	d.Save()
	wantDelta(t, a, b, false)
}

//test:full
func TestDelta_IsNotUsedForPoolWithoutChecksums(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	lab.MustRun(t, "mount", "-o", "remount,nodatacow", b.Pool.Path())
	d := replicatedDocument(t, a, share)
	btrfstest.Corrupt(t, b.Pool, d.Data[:64])
	lab.MustRun(t, "dd", "if="+filepath.Join(b.Newest("nas-a", "photos"), "document"), "iflag=nocache", "count=0")
	insertAt(d, 1<<20)
	wantDelta(t, a, b, false)
}

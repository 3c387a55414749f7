//go:build root

package test

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

const deltaTask = "photos-nas-b"

// document is a file that is saved by renaming a new version.
type document struct {
	t    *testing.T
	path string
	data []byte
}

func newDocument(t *testing.T, share string) *document {
	t.Helper()
	d := &document{t: t, path: filepath.Join(share, "document"), data: make([]byte, 2<<20)}
	_, _ = rand.NewChaCha8([32]byte{'d'}).Read(d.data) // never fails
	d.save()
	return d
}

func (d *document) save() {
	d.t.Helper()
	if err := errors.Join(os.WriteFile(d.path+".new", d.data, 0o600), os.Rename(d.path+".new", d.path)); err != nil {
		d.t.Fatal(err)
	}
}

func (d *document) insertAt(offset int) {
	d.t.Helper()
	d.data = slices.Insert(d.data, offset, []byte("inserted")...)
	d.save()
}

// replicatedDocument creates a document and its first copy.
func replicatedDocument(t *testing.T, source *appliance, share string) *document {
	t.Helper()
	d := newDocument(t, share)
	source.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	source.must("task", "run", deltaTask, "--wait")
	return d
}

// wantDelta runs the task, compares the replica, and checks whether the document was sent as a delta.
func wantDelta(t *testing.T, source, target *appliance, want bool) {
	t.Helper()
	source.must("task", "run", deltaTask, "--wait")
	wantEqual(source, target, deltaTask, "photos")
	runs := source.sends(deltaTask)
	run := runs[slices.IndexFunc(runs, func(r control.Run) bool { return r.Result == control.ResultOK })]
	if (run.SavedBytes > 1<<20) != want || (run.DataBytes < 64<<10) != want {
		t.Errorf("run %d sent %d bytes and saved %d; want a delta: %v", run.Number, run.DataBytes, run.SavedBytes, want)
	}
}

func TestDelta_FollowsTaskSetting(t *testing.T) {
	a, b, share := twoPaired(t)
	d := replicatedDocument(t, a, share)
	a.refuses(2, "auto or off", "task", "edit", deltaTask, "--delta", "on")
	for _, mode := range []string{"off", "auto"} {
		if out := a.must("task", "edit", deltaTask, "--delta", mode); !strings.Contains(out, "delta") {
			t.Errorf("task edit printed: %s", out)
		}
		d.insertAt(1 << 20)
		wantDelta(t, a, b, mode == "auto")
	}
	if out := a.must("task", "history", deltaTask); !strings.Contains(out, "delta saved 2.0") {
		t.Errorf("task history printed: %s", out)
	}
}

func TestDelta_ReachesPreviousRelease(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	a.start()
	b.startRelease(release07e4518)
	pair(a, b)
	d := replicatedDocument(t, a, a.share("photos"))
	d.data = append(d.data, make([]byte, 1<<20)...)
	d.insertAt(1<<20 + 5) // an aligned clone, an unaligned one and a hole
	wantDelta(t, a, b, true)
	wantFallback(t, a, b, d, 0)
}

func TestDelta_FallsBackIfTargetCannotReadParent(t *testing.T) {
	a, b, share := twoPaired(t)
	wantFallback(t, a, b, replicatedDocument(t, a, share), 1<<20) // the damage is in an aligned clone
}

// wantFallback damages the replica unnoticed, and expects a failed delta, a plain run and then deltas again.
func wantFallback(t *testing.T, source, target *appliance, d *document, editAt int) {
	t.Helper()
	btrfstest.Corrupt(t, target.pool, d.data[:64])
	mustRun(t, "dd", "if="+filepath.Join(target.newest("nas-a", "photos"), "document"), "iflag=nocache", "count=0")
	d.insertAt(editAt)
	source.run("task", "run", deltaTask, "--wait") // the history has the result
	wantDelta(t, source, target, false)
	isUnreadable := func(r control.Run) bool { return strings.Contains(r.Reason, syscall.EIO.Error()) }
	if runs := source.sends(deltaTask); !slices.ContainsFunc(runs, isUnreadable) {
		t.Errorf("no run reports the read error: %+v", runs)
	}
	d.insertAt(0)
	wantDelta(t, source, target, true)
}

func TestDelta_IsNotUsedForDamagedReplica(t *testing.T) {
	a, b, share := twoPaired(t)
	d := replicatedDocument(t, a, share)
	btrfstest.Corrupt(t, b.pool, d.data[:64])
	b.refuses(1, "cannot be read on the target", "replica", "verify", "photos@nas-a", "--deep")
	d.save()
	wantDelta(t, a, b, false)
}

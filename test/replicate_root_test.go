//go:build root

package test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// twoPaired returns two running, paired appliances and the path of a share on a. Appliance a may write
// to b's pool.
func twoPaired(t *testing.T) (a, b *appliance, share string) {
	t.Helper()
	l := newLab(t, "nas-a", "nas-b")
	a, b = l.nodes[0], l.nodes[1]
	share = a.share("photos")
	a.start()
	b.start()
	pair(a, b)
	return a, b, share
}

// outcomes returns the number and result of each run of a task, oldest first. It fails the test if the
// target's history has an entry that the source's lacks.
func outcomes(a, b *appliance, task, replica string) []string {
	a.t.Helper()
	var sent, received []string
	for _, r := range items[control.Run](a, "task", "history", task, "-n", "1000") {
		sent = append(sent, fmt.Sprintf("%d %s", r.Number, r.Result))
	}
	for _, r := range items[control.Run](b, "receive", "history", replica, "-n", "1000") {
		received = append(received, fmt.Sprintf("%d %s", r.Number, r.Result))
	}
	slices.Reverse(sent)
	slices.Reverse(received)
	for _, r := range received {
		if !slices.Contains(sent, r) {
			a.t.Errorf("the target's history has %q, but the source's is %q", r, sent)
		}
	}
	return sent
}

// wantEqual compares the newest replica with the snapshot it was sent from.
func wantEqual(a, b *appliance, task, share string) {
	a.t.Helper()
	wantSame(a.t, a.sent(task), b.newest(a.name, share))
}

// wantSame compares a replica with its source snapshot. The comparison shares no code with the receiver.
func wantSame(tb testing.TB, snapshot, replica string) {
	tb.Helper()
	want, err := btrfstest.Digest(snapshot)
	if err != nil {
		tb.Fatal(err)
	}
	got, err := btrfstest.Digest(replica)
	if err != nil {
		tb.Fatal(err)
	}
	if want.Sum() != got.Sum() {
		tb.Errorf("replica differs from the snapshot:\n%s", btrfstest.Diff(want, got))
	}
}

func TestRun_ReplicaEqualsShare(t *testing.T) {
	a, b, share := twoPaired(t)
	mutate(t, share, 1, 600)
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.eventually(patience, "the first run is ok", func() bool {
		runs := items[control.Run](a, "task", "history", "photos-nas-b")
		return len(runs) == 1 && runs[0].Result == control.ResultOK
	})
	wantEqual(a, b, "photos-nas-b", "photos")
	rounds := inLongForm(3, 60)
	for round := range rounds {
		mutate(t, share, uint64(round)+2, 300)
		a.must("task", "run", "photos-nas-b", "--wait")
		wantEqual(a, b, "photos-nas-b", "photos")
	}
	a.must("task", "run", "photos-nas-b", "--wait")
	runs := items[control.Run](a, "task", "history", "photos-nas-b")
	if last := runs[0]; last.Result != control.ResultUnchanged || last.DataBytes != 0 || last.StreamBytes != 0 {
		t.Errorf("a run of an unchanged share: %+v", last)
	}
	for i, r := range runs[1:] {
		kind := map[bool]string{true: "full", false: "incremental"}[i == len(runs)-2]
		if r.Kind != kind || r.Result != control.ResultOK {
			t.Errorf("run %d: %s %s, want %s ok", r.Number, r.Kind, r.Result, kind)
		}
	}
	want := []string{fmt.Sprintf("%d unchanged", rounds+2)}
	for run := rounds + 1; run > 0; run-- {
		want = append([]string{fmt.Sprintf("%d ok", run)}, want...)
	}
	if got := outcomes(a, b, "photos-nas-b", "photos@nas-a"); !slices.Equal(got, want) {
		t.Errorf("history %q, want %q", got, want)
	}
	for _, who := range []*appliance{a, b} {
		other := map[*appliance]string{a: "nas-b", b: "nas-a"}[who]
		if out := who.must("appliance", "list"); !strings.Contains(out, other) {
			t.Errorf("%s does not list %s:\n%s", who.name, other, out)
		}
	}
}

// inLongForm returns long under test/run -long, and short otherwise.
func inLongForm(short, long int) int {
	if os.Getenv("BTRMESH_TEST_LONG") != "" {
		return long
	}
	return short
}

func mutate(t *testing.T, dir string, seed uint64, ops int) {
	t.Helper()
	if err := btrfstest.Mutate(dir, seed, ops); err != nil {
		t.Fatal(err)
	}
}

func TestRetention_KeepsNewestCommonSnapshot(t *testing.T) {
	a, b, share := twoPaired(t)
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600", "--keep-source", "1",
		"--keep-target", "2")
	for round := range 5 {
		if err := os.WriteFile(filepath.Join(share, fmt.Sprint(round)), []byte("x"), 0o644); err != nil {
			t.Fatal(err)
		}
		a.must("task", "run", "photos-nas-b", "--wait")
	}
	a.eventually(patience, "the source has one snapshot", func() bool { // both sides prune after the run ends
		return entries(t, filepath.Join(a.pool.Path(), ".btrmesh/send/photos-nas-b")) == 1
	})
	b.eventually(patience, "the replica has two snapshots, and latest", func() bool {
		return entries(t, filepath.Join(b.pool.Path(), ".btrmesh/replicas/nas-a/photos")) == 3
	})
	wantEqual(a, b, "photos-nas-b", "photos")
}

func entries(t *testing.T, dir string) int {
	t.Helper()
	list, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	return len(list)
}

// killMidRun kills a daemon during a large run, restarts it, and checks that the next run succeeds. A
// bandwidth limit keeps the run from finishing before the kill.
func killMidRun(t *testing.T, victim func(a, b *appliance) *appliance) {
	t.Helper()
	a, b, share := twoPaired(t)
	fill(t, share, "base", 1<<20)
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "photos-nas-b", "--wait")
	fill(t, share, "big", 400<<20)
	a.must("task", "edit", "photos-nas-b", "--bwlimit", "50M")
	a.must("task", "run", "photos-nas-b")
	a.eventually(patience, "the run is in progress", func() bool {
		p := progress(a, "photos-nas-b")
		return p != nil && p.AppliedBytes > 20<<20
	})
	v := victim(a, b)
	v.kill(syscall.SIGKILL)
	if got := b.newest("nas-a", "photos"); entries(t, got) != 1 {
		t.Errorf("a partial snapshot is visible: %s", got)
	}
	v.start()
	a.must("task", "edit", "photos-nas-b", "--bwlimit", "off")
	a.eventually(patience, "the interrupted run has ended", func() bool { return progress(a, "photos-nas-b") == nil })
	a.must("task", "run", "photos-nas-b", "--wait")
	wantEqual(a, b, "photos-nas-b", "photos")
	got := outcomes(a, b, "photos-nas-b", "photos@nas-a")
	ok := 0
	for _, r := range got {
		if strings.HasSuffix(r, " ok") {
			ok++
		}
		if strings.HasSuffix(r, " running") {
			t.Errorf("a run is left open: %q", got)
		}
	}
	if ok != 2 && ok != 3 { // the first run after a restart may treat an unchanged share as changed
		t.Errorf("history %q, want two or three runs that are ok", got)
	}
}

func TestRun_KilledTargetLeavesNothingVisible(t *testing.T) {
	killMidRun(t, func(_, b *appliance) *appliance { return b })
}

func TestRun_KilledSourceLeavesNothingVisible(t *testing.T) {
	killMidRun(t, func(a, _ *appliance) *appliance { return a })
}

// cutAfterCheckpoint kills a daemon once the target has a checkpoint, and checks that the next run
// resumes from it. A bandwidth limit keeps the run from finishing before the kill.
func cutAfterCheckpoint(t *testing.T, victim func(a, b *appliance) *appliance) {
	t.Helper()
	a, b, share := twoPaired(t)
	const size = 512 << 20
	fill(t, share, "big", size)
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600", "--bwlimit", "50M")
	b.waitForCheckpoint()
	v := victim(a, b)
	v.kill(syscall.SIGKILL)
	v.start()
	a.eventually(4*patience, "a run succeeds after the restart", func() bool {
		runs := items[control.Run](a, "task", "history", "photos-nas-b")
		return len(runs) > 1 && runs[0].Result == control.ResultOK
	})
	wantEqual(a, b, "photos-nas-b", "photos")
	run := items[control.Run](a, "task", "history", "photos-nas-b")[0]
	if run.ResumedBytes < 64<<20 || run.StreamBytes+run.ResumedBytes > size+64<<20 {
		t.Errorf("the resumed run sent %d bytes and skipped %d", run.StreamBytes, run.ResumedBytes)
	}
	outcomes(a, b, "photos-nas-b", "photos@nas-a")
}

func TestRun_ResumesAfterTargetKilled(t *testing.T) {
	cutAfterCheckpoint(t, func(_, b *appliance) *appliance { return b })
}

func TestRun_ResumesAfterSourceKilled(t *testing.T) {
	cutAfterCheckpoint(t, func(a, _ *appliance) *appliance { return a })
}

func progress(a *appliance, task string) *control.Run {
	for _, t := range items[control.Task](a, "task", "list") {
		if t.Name == task {
			return t.Progress
		}
	}
	return nil
}

// fill writes an incompressible file. It rounds size down to whole MiB, but writes at least 1 MiB.
func fill(tb testing.TB, dir, name string, size int) {
	tb.Helper()
	random, err := os.Open("/dev/urandom")
	if err != nil {
		tb.Fatal(err)
	}
	defer func() { _ = random.Close() }() // opened for reading
	f, err := os.Create(filepath.Join(dir, name))
	if err != nil {
		tb.Fatal(err)
	}
	block := make([]byte, 1<<20)
	for range max(1, size>>20) {
		if _, err := random.Read(block); err != nil {
			tb.Fatal(err)
		}
		if _, err := f.Write(block); err != nil {
			tb.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		tb.Fatal(err)
	}
}

func jsonOf[T any](tb testing.TB, text string) T {
	tb.Helper()
	var answer struct{ Item T }
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		tb.Fatalf("%v in %s", err, text)
	}
	return answer.Item
}

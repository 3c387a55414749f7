//go:build root

package replicate

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/testtier"
)

func TestRun_ReplicaEqualsShare(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	lab.Mutate(t, share, 1, 600)
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Eventually(lab.Patience, "the first run is ok", func() bool {
		runs := lab.Items[control.Run](a, "task", "history", "photos-nas-b")
		return len(runs) == 1 && runs[0].Result == control.ResultOK
	})
	lab.WantEqual(a, b, "photos-nas-b", "photos")
	rounds := testtier.Choose(3, 60)
	for round := range rounds {
		lab.Mutate(t, share, uint64(round)+2, 300)
		a.Must("task", "run", "photos-nas-b", "--wait")
		lab.WantEqual(a, b, "photos-nas-b", "photos")
	}
	a.Must("task", "run", "photos-nas-b", "--wait")
	runs := lab.Items[control.Run](a, "task", "history", "photos-nas-b", "-n", "1000")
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
	if got := lab.Outcomes(a, b, "photos-nas-b", "photos@nas-a"); !slices.Equal(got, want) {
		t.Errorf("history %q, want %q", got, want)
	}
	for _, who := range []*lab.Appliance{a, b} {
		other := map[*lab.Appliance]string{a: "nas-b", b: "nas-a"}[who]
		if out := who.Must("appliance", "list"); !strings.Contains(out, other) {
			t.Errorf("%s does not list %s:\n%s", who.Name, other, out)
		}
	}
}

//test:full
func TestRetention_KeepsNewestCommonSnapshot(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600", "--keep-source", "1",
		"--keep-target", "2")
	for round := range 5 {
		if err := os.WriteFile(filepath.Join(share, fmt.Sprint(round)), []byte("x"), 0o644); err != nil {
			t.Fatal(err)
		}
		a.Must("task", "run", "photos-nas-b", "--wait")
	}
	a.Eventually(lab.Patience, "the source has one snapshot", func() bool { // both sides prune after the run ends
		return entries(t, filepath.Join(a.Pool.Path(), ".btrmesh/send/photos-nas-b")) == 1
	})
	b.Eventually(lab.Patience, "the replica has two snapshots, and latest", func() bool {
		return entries(t, filepath.Join(b.Pool.Path(), ".btrmesh/replicas/nas-a/photos")) == 3
	})
	lab.WantEqual(a, b, "photos-nas-b", "photos")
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
func killMidRun(t *testing.T, victim func(a, b *lab.Appliance) *lab.Appliance) {
	t.Helper()
	a, b, share := lab.TwoPaired(t)
	lab.Fill(t, share, "base", 1<<20)
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	lab.Fill(t, share, "big", 400<<20)
	a.Must("task", "edit", "photos-nas-b", "--bwlimit", "50M")
	a.Must("task", "run", "photos-nas-b")
	a.Eventually(lab.Patience, "the run is in progress", func() bool {
		p := lab.Progress(a, "photos-nas-b")
		return p != nil && p.AppliedBytes > 20<<20
	})
	v := victim(a, b)
	v.Kill(syscall.SIGKILL)
	if got := b.Newest("nas-a", "photos"); entries(t, got) != 1 {
		t.Errorf("a partial snapshot is visible: %s", got)
	}
	v.Start()
	a.Must("task", "edit", "photos-nas-b", "--bwlimit", "off")
	a.Eventually(lab.Patience, "the interrupted run has ended", func() bool { return lab.Progress(a, "photos-nas-b") == nil })
	a.Must("task", "run", "photos-nas-b", "--wait")
	lab.WantEqual(a, b, "photos-nas-b", "photos")
	got := lab.Outcomes(a, b, "photos-nas-b", "photos@nas-a")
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

//test:full
func TestRun_KilledTargetLeavesNothingVisible(t *testing.T) {
	killMidRun(t, func(_, b *lab.Appliance) *lab.Appliance { return b })
}

//test:long
func TestRun_KilledSourceLeavesNothingVisible(t *testing.T) {
	killMidRun(t, func(a, _ *lab.Appliance) *lab.Appliance { return a })
}

// cutAfterCheckpoint kills a daemon once the target has a checkpoint, and checks that the next run
// resumes from it. A bandwidth limit keeps the run from finishing before the kill.
func cutAfterCheckpoint(t *testing.T, victim func(a, b *lab.Appliance) *lab.Appliance) {
	t.Helper()
	a, b, share := lab.TwoPaired(t)
	const size = 512 << 20
	lab.Fill(t, share, "big", size)
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600", "--bwlimit", "50M")
	b.WaitForCheckpoint()
	v := victim(a, b)
	v.Kill(syscall.SIGKILL)
	v.Start()
	a.Eventually(4*lab.Patience, "a run succeeds after the restart", func() bool {
		runs := lab.Items[control.Run](a, "task", "history", "photos-nas-b")
		return len(runs) > 1 && runs[0].Result == control.ResultOK
	})
	lab.WantEqual(a, b, "photos-nas-b", "photos")
	run := lab.Items[control.Run](a, "task", "history", "photos-nas-b")[0]
	if run.ResumedBytes < 64<<20 || run.StreamBytes+run.ResumedBytes > size+64<<20 {
		t.Errorf("the resumed run sent %d bytes and skipped %d", run.StreamBytes, run.ResumedBytes)
	}
	lab.Outcomes(a, b, "photos-nas-b", "photos@nas-a")
}

//test:long
func TestRun_ResumesAfterTargetKilled(t *testing.T) {
	cutAfterCheckpoint(t, func(_, b *lab.Appliance) *lab.Appliance { return b })
}

//test:full
func TestRun_ResumesAfterSourceKilled(t *testing.T) {
	cutAfterCheckpoint(t, func(a, _ *lab.Appliance) *lab.Appliance { return a })
}

//go:build root

package connect

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/test/support/lab"
	"btrmesh/test/support/shaper"
	"btrmesh/test/support/testtier"
)

// badLinks returns network faults that last for a whole run.
func badLinks() []badLink {
	base := shaper.Profile{Delay: 10 * time.Millisecond, Rate: 100 * lab.Megabit}
	with := func(change func(p *shaper.Profile)) shaper.Profile {
		p := base
		change(&p)
		return p
	}
	return []badLink{
		{"50 ms", 8, with(func(p *shaper.Profile) { p.Delay = 25 * time.Millisecond })},
		{"200 ms", 8, with(func(p *shaper.Profile) { p.Delay = 100 * time.Millisecond })},
		{"loss of 0.1 %", 8, with(func(p *shaper.Profile) { p.Loss = 0.001 })},
		{"loss of 1 %", 4, with(func(p *shaper.Profile) { p.Loss = 0.01 })},
		{"loss of 5 %", 2, with(func(p *shaper.Profile) { p.Loss = 0.05 })},
		{"loss of 1 % in bursts of 8", 4, with(func(p *shaper.Profile) { p.Loss, p.Burst = 0.01, 8 })},
		{"5 % reordered", 4, with(func(p *shaper.Profile) { p.Reorder = 0.05 })},
		{"1 % duplicated", 8, with(func(p *shaper.Profile) { p.Duplicate = 0.01 })},
		{"path MTU of 1300 bytes", 4, with(func(p *shaper.Profile) { p.MaxSize = 1300 })},
		{"8 Mbit/s", 4, with(func(p *shaper.Profile) { p.Rate = 8 * lab.Megabit })},
	}
}

type badLink struct {
	name    string
	size    int // MiB to send; test/run -long sends more
	profile shaper.Profile
}

//test:long
func TestRun_SucceedsOverBadLinks(t *testing.T) {
	t.Parallel()
	s := lab.NewShapedPair(t)
	for _, line := range badLinks() {
		s.Shape(line.profile)
		lab.Fill(t, s.Share, "big", line.size*testtier.Choose(1, 8)<<20)
		start := time.Now()
		s.A.Must("task", "run", s.Task, "--wait")
		t.Logf("%s: %d MiB in %v", line.name, line.size*testtier.Choose(1, 8), time.Since(start).Round(time.Millisecond))
		lab.WantEqual(s.A, s.B, s.Task, "photos")
	}
	for _, outcome := range lab.Outcomes(s.A, s.B, s.Task, "photos@nas-a") {
		if !strings.HasSuffix(outcome, " ok") {
			t.Errorf("run %s, want every run to succeed without a retry", outcome)
		}
	}
}

const slowRunSize = 24 << 20

// disruptRun starts a run over a slow link, calls disrupt, and expects the transfer to finish within
// limit.
func disruptRun(t *testing.T, limit time.Duration, disrupt func(s *lab.ShapedPair)) {
	t.Helper()
	s := lab.NewShapedPair(t)
	s.Shape(lab.SlowProfile())
	run := s.Begin(slowRunSize)
	disrupt(s)
	s.WantDone(run, limit)
}

//test:full
func TestRun_SurvivesMTUBlackHole(t *testing.T) {
	t.Parallel()
	disruptRun(t, 3*time.Minute, func(s *lab.ShapedPair) {
		p := lab.SlowProfile()
		p.MaxSize = 1300
		s.Shape(p)
	})
}

// outage returns a disruption that drops all packets for d.
func outage(d time.Duration) func(s *lab.ShapedPair) {
	return func(s *lab.ShapedPair) {
		s.Shape(shaper.Profile{Down: true})
		time.Sleep(d)
		s.Shape(lab.SlowProfile())
	}
}

//test:full
func TestRun_SurvivesShortOutage(t *testing.T) {
	t.Parallel()
	disruptRun(t, 2*time.Minute, outage(4*time.Second))
}

//test:long
func TestRun_SurvivesOneMinuteOutage(t *testing.T) {
	t.Parallel()
	disruptRun(t, 5*time.Minute, outage(time.Minute))
}

//test:long
func TestRun_SurvivesTenMinuteOutage(t *testing.T) {
	t.Parallel()
	disruptRun(t, 15*time.Minute, outage(10*time.Minute))
}

//test:full
func TestRun_SurvivesTargetAddressChange(t *testing.T) {
	t.Parallel()
	disruptRun(t, 3*time.Minute, func(s *lab.ShapedPair) {
		if err := s.MoveB(t.Context(), "10.78.0.22/24"); err != nil {
			t.Fatal(err)
		}
	})
}

//test:full
func TestRun_SurvivesSourceAddressChange(t *testing.T) {
	t.Parallel()
	disruptRun(t, 3*time.Minute, func(s *lab.ShapedPair) {
		if err := s.MoveA(t.Context(), "10.78.0.11/24"); err != nil {
			t.Fatal(err)
		}
	})
}

// killAndResume kills a daemon once the target has a checkpoint, restarts it after pause, and expects
// the transfer to resume.
func killAndResume(t *testing.T, victim func(s *lab.ShapedPair) *lab.Appliance, pause time.Duration) {
	t.Helper()
	s := lab.NewShapedPair(t)
	s.Shape(shaper.Profile{Delay: 10 * time.Millisecond, Rate: 160 * lab.Megabit})
	run := s.Begin(192 << 20)
	s.B.WaitForCheckpoint()
	v := victim(s)
	v.Kill(syscall.SIGKILL)
	time.Sleep(pause)
	v.Start()
	s.WantDone(run, 4*time.Minute)
}

//test:long
func TestShapedLink_ResumesAfterTargetKilled(t *testing.T) {
	t.Parallel()
	killAndResume(t, func(s *lab.ShapedPair) *lab.Appliance { return s.B }, 0)
}

//test:long
func TestShapedLink_ResumesAfterSourceKilled(t *testing.T) {
	t.Parallel()
	killAndResume(t, func(s *lab.ShapedPair) *lab.Appliance { return s.A }, 0)
}

//test:long
func TestShapedLink_ResumesAfterTargetDowntime(t *testing.T) {
	t.Parallel()
	killAndResume(t, func(s *lab.ShapedPair) *lab.Appliance { return s.B }, time.Minute)
}

//test:long
func TestShapedLink_ResumesAfterSourceDowntime(t *testing.T) {
	t.Parallel()
	killAndResume(t, func(s *lab.ShapedPair) *lab.Appliance { return s.A }, time.Minute)
}

// maxResident is the limit, in bytes, on a daemon's peak memory use during four concurrent runs.
const maxResident = 300 << 20

//test:full
func TestDaemon_BoundsMemoryWithFourRuns(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	a.Must("pool", "allow", "tank", b.Name)
	directions := [][2]*lab.Appliance{{a, b}, {b, a}}
	size := testtier.Choose(64, 1024) << 20
	for i := range 2 {
		for _, direction := range directions {
			from, to := direction[0], direction[1]
			share := fmt.Sprintf("share%d", i)
			lab.Mutate(t, from.Share(share), uint64(i), 500)
			lab.Fill(t, filepath.Join(from.Pool.Path(), share), "big", size)
			from.Must("service", "off")
			from.Must("task", "add", share, "--to", to.Name, "--pool", "tank", "--every", "3600")
		}
	}
	a.Must("service", "on")
	b.Must("service", "on")
	for i := range 2 {
		for _, direction := range directions {
			direction[0].Must("task", "run", fmt.Sprintf("share%d-%s", i, direction[1].Name), "--wait")
		}
	}
	for _, x := range l.Nodes {
		peak := peakResident(x)
		t.Logf("%s: peak memory %d MiB", x.Name, peak>>20)
		if peak > maxResident {
			t.Errorf("%s used %d MiB, want at most %d", x.Name, peak>>20, maxResident>>20)
		}
	}
}

// peakResident returns the daemon's peak resident memory in bytes.
func peakResident(a *lab.Appliance) int64 {
	a.T.Helper()
	for line := range strings.Lines(lab.ReadText(a.T, fmt.Sprintf("/proc/%d/status", a.Process.PID()))) {
		if size, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			return lab.Number(a.T, strings.TrimSuffix(strings.TrimSpace(size), " kB")) << 10
		}
	}
	a.T.Fatal("no VmHWM")
	return 0
}

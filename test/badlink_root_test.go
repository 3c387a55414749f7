//go:build root

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/test/shaper"
)

const megabit = 1_000_000 // bit/s

// badLinks returns network faults that last for a whole run.
func badLinks() []badLink {
	base := shaper.Profile{Delay: 10 * time.Millisecond, Rate: 100 * megabit}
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
		{"8 Mbit/s", 4, with(func(p *shaper.Profile) { p.Rate = 8 * megabit })},
	}
}

type badLink struct {
	name    string
	size    int // MiB to send; test/run -long sends more
	profile shaper.Profile
}

func TestRun_SucceedsOverBadLinks(t *testing.T) {
	t.Parallel()
	s := newShapedPair(t)
	for _, line := range badLinks() {
		s.shape(line.profile)
		fill(t, s.share, "big", line.size*inLongForm(1, 8)<<20)
		start := time.Now()
		s.a.must("task", "run", s.task, "--wait")
		t.Logf("%s: %d MiB in %v", line.name, line.size*inLongForm(1, 8), time.Since(start).Round(time.Millisecond))
		wantEqual(s.a, s.b, s.task, "photos")
	}
	for _, outcome := range outcomes(s.a, s.b, s.task, "photos@nas-a") {
		if !strings.HasSuffix(outcome, " ok") {
			t.Errorf("run %s, want every run to succeed without a retry", outcome)
		}
	}
}

// slowProfile returns a profile over which sending slowRunSize bytes takes several seconds.
func slowProfile() shaper.Profile {
	return shaper.Profile{Delay: 10 * time.Millisecond, Rate: 40 * megabit}
}

const slowRunSize = 24 << 20

// disruptRun starts a run over a slow link, calls disrupt, and expects the transfer to finish within
// limit.
func disruptRun(t *testing.T, limit time.Duration, disrupt func(s *shapedPair)) {
	t.Helper()
	s := newShapedPair(t)
	s.shape(slowProfile())
	run := s.begin(slowRunSize)
	disrupt(s)
	s.wantDone(run, limit)
}

func TestRun_SurvivesMTUBlackHole(t *testing.T) {
	t.Parallel()
	disruptRun(t, 3*time.Minute, func(s *shapedPair) {
		p := slowProfile()
		p.MaxSize = 1300
		s.shape(p)
	})
}

// outage returns a disruption that drops all packets for d.
func outage(d time.Duration) func(s *shapedPair) {
	return func(s *shapedPair) {
		s.shape(shaper.Profile{Down: true})
		time.Sleep(d)
		s.shape(slowProfile())
	}
}

func TestRun_SurvivesShortOutage(t *testing.T) {
	t.Parallel()
	disruptRun(t, 2*time.Minute, outage(4*time.Second))
}

func TestRun_SurvivesOneMinuteOutage(t *testing.T) {
	requireLongForm(t)
	disruptRun(t, 5*time.Minute, outage(time.Minute))
}

func TestRun_SurvivesTenMinuteOutage(t *testing.T) {
	requireLongForm(t)
	disruptRun(t, 15*time.Minute, outage(10*time.Minute))
}

// requireLongForm skips a slow test unless test/run -long started it. It also marks the test as
// parallel.
func requireLongForm(t *testing.T) {
	t.Helper()
	if os.Getenv("BTRMESH_TEST_LONG") == "" {
		t.Skip("runs only with test/run -long")
	}
	t.Parallel()
}

func TestRun_SurvivesTargetAddressChange(t *testing.T) {
	t.Parallel()
	disruptRun(t, 3*time.Minute, func(s *shapedPair) {
		if err := s.MoveB(t.Context(), "10.78.0.22/24"); err != nil {
			t.Fatal(err)
		}
	})
}

func TestRun_SurvivesSourceAddressChange(t *testing.T) {
	t.Parallel()
	disruptRun(t, 3*time.Minute, func(s *shapedPair) {
		if err := s.MoveA(t.Context(), "10.78.0.11/24"); err != nil {
			t.Fatal(err)
		}
	})
}

// killAndResume kills a daemon once the target has a checkpoint, restarts it after pause, and expects
// the transfer to resume.
func killAndResume(t *testing.T, victim func(s *shapedPair) *appliance, pause time.Duration) {
	t.Helper()
	s := newShapedPair(t)
	s.shape(shaper.Profile{Delay: 10 * time.Millisecond, Rate: 160 * megabit})
	run := s.begin(192 << 20)
	s.b.waitForCheckpoint()
	v := victim(s)
	v.kill(syscall.SIGKILL)
	time.Sleep(pause)
	v.start()
	s.wantDone(run, 4*time.Minute)
}

func TestShapedLink_ResumesAfterTargetKilled(t *testing.T) {
	t.Parallel()
	killAndResume(t, func(s *shapedPair) *appliance { return s.b }, 0)
}

func TestShapedLink_ResumesAfterSourceKilled(t *testing.T) {
	requireLongForm(t)
	killAndResume(t, func(s *shapedPair) *appliance { return s.a }, 0)
}

func TestShapedLink_ResumesAfterTargetDowntime(t *testing.T) {
	requireLongForm(t)
	killAndResume(t, func(s *shapedPair) *appliance { return s.b }, time.Minute)
}

func TestShapedLink_ResumesAfterSourceDowntime(t *testing.T) {
	requireLongForm(t)
	killAndResume(t, func(s *shapedPair) *appliance { return s.a }, time.Minute)
}

// maxResident is the limit, in bytes, on a daemon's peak memory use during four concurrent runs.
const maxResident = 300 << 20

func TestDaemon_BoundsMemoryWithFourRuns(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 2)
	a, b := l.nodes[0], l.nodes[1]
	a.must("pool", "allow", "tank", b.name)
	directions := [][2]*appliance{{a, b}, {b, a}}
	size := inLongForm(64, 1024) << 20
	for i := range 2 {
		for _, direction := range directions {
			from, to := direction[0], direction[1]
			share := fmt.Sprintf("share%d", i)
			mutate(t, from.share(share), uint64(i), 500)
			fill(t, filepath.Join(from.pool.Path(), share), "big", size)
			from.must("service", "off")
			from.must("task", "add", share, "--to", to.name, "--pool", "tank", "--every", "3600")
		}
	}
	a.must("service", "on")
	b.must("service", "on")
	for i := range 2 {
		for _, direction := range directions {
			direction[0].must("task", "run", fmt.Sprintf("share%d-%s", i, direction[1].name), "--wait")
		}
	}
	for _, x := range l.nodes {
		peak := x.peakResident()
		t.Logf("%s: peak memory %d MiB", x.name, peak>>20)
		if peak > maxResident {
			t.Errorf("%s used %d MiB, want at most %d", x.name, peak>>20, maxResident>>20)
		}
	}
}

// peakResident returns the daemon's peak resident memory in bytes.
func (a *appliance) peakResident() int64 {
	a.t.Helper()
	for line := range strings.Lines(readText(a.t, fmt.Sprintf("/proc/%d/status", a.cmd.Process.Pid))) {
		if size, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			return number(a.t, strings.TrimSuffix(strings.TrimSpace(size), " kB")) << 10
		}
	}
	a.t.Fatal("no VmHWM")
	return 0
}

package shaper

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func newPath(seed uint64) *path { return &path{rng: rand.New(rand.NewPCG(seed, 1))} }

// arrivals records the results for a sequence of packets.
type arrivals struct {
	due      [][]time.Duration // delivery times, relative to the first arrival
	verdicts []verdict
}

// simulate sends n packets of size bytes through a path, at intervals of gap.
func simulate(f Profile, seed uint64, n, size int, gap time.Duration) arrivals {
	var a arrivals
	p, start := newPath(seed), time.Unix(0, 0)
	for i := range n {
		due, verdict := p.pass(f, start.Add(time.Duration(i)*gap), size)
		var after []time.Duration
		for _, at := range due {
			after = append(after, at.Sub(start))
		}
		a.due, a.verdicts = append(a.due, after), append(a.verdicts, verdict)
	}
	return a
}

func (a arrivals) fraction(of verdict) float64 {
	n := 0
	for _, f := range a.verdicts {
		if f == of {
			n++
		}
	}
	return float64(n) / float64(len(a.verdicts))
}

func TestPath_ZeroProfileDeliversImmediately(t *testing.T) {
	a := simulate(Profile{}, 1, 100, 1500, time.Millisecond)
	for i, due := range a.due {
		if len(due) != 1 || due[0] != time.Duration(i)*time.Millisecond {
			t.Fatalf("packet %d is delivered at %v", i, due)
		}
	}
}

func TestPath_RateLimitAndQueueOverflow(t *testing.T) {
	const size, rate = 1250, 1_000_000 // 10 ms each
	a := simulate(Profile{Delay: 5 * time.Millisecond, Rate: rate, Queue: 30 * time.Millisecond}, 1, 10, size, 0)
	want := []time.Duration{15 * time.Millisecond, 25 * time.Millisecond, 35 * time.Millisecond, 45 * time.Millisecond}
	for i, due := range a.due {
		switch {
		case i < len(want) && (len(due) != 1 || due[0] != want[i]):
			t.Errorf("packet %d is delivered at %v, want %v", i, due, want[i])
		case i >= len(want) && a.verdicts[i] != overrun:
			t.Errorf("packet %d was accepted by a full queue: %v", i, due)
		}
	}
}

func TestPath_QueueDrainsBetweenPackets(t *testing.T) {
	a := simulate(Profile{Rate: 1_000_000, Queue: 10 * time.Millisecond}, 1, 50, 1250, 10*time.Millisecond)
	if got := a.fraction(passed); got != 1 {
		t.Errorf("at exactly the rate %v of the packets pass", got)
	}
}

//test:full
func TestPath_LossRateAndBurstLength(t *testing.T) {
	for _, c := range []struct{ loss, burst, wantBurst float64 }{
		{0.001, 0, 1}, {0.01, 0, 1.01}, {0.05, 1, 1.05}, {0.01, 8, 8}, {0.05, 3, 3},
	} {
		a := simulate(Profile{Loss: c.loss, Burst: c.burst}, 7, 200_000, 100, 0)
		if got := a.fraction(lost); math.Abs(got-c.loss) > 0.2*c.loss {
			t.Errorf("loss %v, bursts of %v: %v are lost", c.loss, c.burst, got)
		}
		if got := meanBurst(a.verdicts); math.Abs(got-c.wantBurst) > 0.2*c.wantBurst {
			t.Errorf("loss %v, bursts of %v: mean burst length is %v", c.loss, c.burst, got)
		}
	}
}

// meanBurst returns the mean number of consecutive losses.
func meanBurst(verdicts []verdict) float64 {
	var bursts, all int
	before := passed
	for _, f := range verdicts {
		if f == lost {
			all++
			if before != lost {
				bursts++
			}
		}
		before = f
	}
	return float64(all) / float64(bursts)
}

func TestPath_DropReasons(t *testing.T) {
	for _, c := range []struct {
		profile Profile
		size    int
		want    verdict
	}{
		{Profile{MaxSize: 1300}, 1300, passed},
		{Profile{MaxSize: 1300}, 1301, tooLarge},
		{Profile{Down: true}, 40, linkDown},
		{Profile{Loss: 1, Burst: 8}, 40, lost},
	} {
		if a := simulate(c.profile, 1, 1, c.size, 0); a.verdicts[0] != c.want {
			t.Errorf("%+v, %d bytes: verdict %v, want %v", c.profile, c.size, a.verdicts[0], c.want)
		}
	}
}

func TestPath_ReordersAndDuplicatesWithoutLoss(t *testing.T) {
	profile := Profile{Delay: 20 * time.Millisecond, Reorder: 0.05, Duplicate: 0.01}
	a := simulate(profile, 3, 20_000, 1500, time.Millisecond)
	var late, twice int
	for i, due := range a.due {
		if len(due) == 0 {
			t.Fatalf("packet %d is lost", i)
		}
		if len(due) == 2 {
			twice++
		}
		if i+1 < len(a.due) && due[0] > a.due[i+1][0] {
			late++
		}
	}
	if late < 800 || late > 1200 || twice < 140 || twice > 260 {
		t.Errorf("of 20000 packets, %d were reordered and %d duplicated; want about 950 and 200", late, twice)
	}
}

func TestPath_SeedIsDeterministic(t *testing.T) {
	f := Profile{Loss: 0.1, Burst: 4, Reorder: 0.1, Duplicate: 0.1}
	if !slices.Equal(simulate(f, 5, 1000, 100, 0).verdicts, simulate(f, 5, 1000, 100, 0).verdicts) {
		t.Error("the same seed gave different results")
	}
	if slices.Equal(simulate(f, 5, 1000, 100, 0).verdicts, simulate(f, 6, 1000, 100, 0).verdicts) {
		t.Error("another seed makes no difference")
	}
}

func TestProfile_RejectsInvalidValues(t *testing.T) {
	for _, p := range []Profile{
		{Delay: -1},
		{Rate: -1},
		{Queue: -1},
		{MaxSize: -1},
		{Loss: 1.1},
		{Loss: -0.1},
		{Reorder: 2},
		{Duplicate: 2},
		{Loss: 0.9, Burst: 2},
	} {
		if p.check() == nil {
			t.Errorf("invalid profile %+v was accepted", p)
		}
	}
	if err := (Profile{Loss: 1, Burst: 3, Reorder: 1, Duplicate: 1}).check(); err != nil {
		t.Error(err)
	}
}

//go:build root

package simulation

import (
	"cmp"
	"errors"
	"flag"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/testtier"
)

var (
	soakKills = flag.Int("soak.kills", testtier.Choose(20, 250), "number of kills in each soak")
	soakSeed  = flag.Uint64("soak.seed", 0, "seed of the soak test (default random)")
)

// soak kills two daemons at random times while a replicates a changing share to b. The seed determines
// the changes and the delays, but the daemons' progress at each kill depends on scheduling.
type soak struct {
	t     *testing.T
	rng   *rand.Rand
	a, b  *lab.Appliance
	share string
	doc   *lab.Document // rewritten by every change
	saved int64         // bytes that deltas have saved
	kills int
	seen  uint64 // newest run already compared between the two histories
}

const soakTask, soakReplica = "photos-nas-b", "photos@nas-a"

//test:full
//test:split
func TestSoak_RecoversFromRandomKills(t *testing.T) {
	testtier.Split(t, testtier.Seeds(testtier.Choose[uint64](1, 8)), runSoak)
}

func runSoak(t *testing.T, _ uint64) {
	t.Helper()
	kills := *soakKills
	seed := cmp.Or(*soakSeed, rand.Uint64())
	t.Logf("%d kills, seed %d: go test -tags root ./test/simulation -run TestSoak -soak.kills %d -soak.seed %d",
		kills, seed, kills, seed)
	s := newSoak(t, seed)
	for s.kills < kills {
		for range 1 + s.rng.IntN(6) {
			s.change()
			s.kill()
		}
		s.wantConsistent()
	}
	t.Logf("deltas saved %d bytes", s.saved)
	// A killed source loses its count, so only an undisturbed run proves that the workload has deltas.
	s.saved = 0
	s.rewrite()
	s.wantConsistent()
	if s.saved == 0 {
		t.Error("the rewritten file was not sent as a delta")
	}
}

func newSoak(t *testing.T, seed uint64) *soak {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	s := &soak{t: t, rng: rand.New(rand.NewPCG(seed, 0)), a: l.Nodes[0], b: l.Nodes[1]}
	t.Cleanup(s.keepLogs)
	s.share = s.a.Share("photos")
	s.doc = lab.NewDocument(t, s.share)
	for _, node := range l.Nodes {
		if err := os.WriteFile(node.Config, []byte("[log]\nlevel = \"debug\"\n"), 0o640); err != nil {
			t.Fatal(err)
		}
		node.Start()
	}
	lab.Pair(s.a, s.b)
	s.a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600", "--keep-source", "2",
		"--keep-target", "3")
	return s
}

// keepLogs preserves the logs of both daemons if the test has failed.
func (s *soak) keepLogs() {
	if !s.t.Failed() {
		return
	}
	dir, err := os.MkdirTemp("", "btrmesh-soak-")
	for _, node := range []*lab.Appliance{s.a, s.b} {
		err = errors.Join(err, os.Link(node.Daemon().LogFile(), filepath.Join(dir, node.Name+".log")))
	}
	s.t.Logf("after %d kills; the logs of both daemons are in %s (%v)", s.kills, dir, err)
}

// randomDelay returns a log-uniformly distributed duration between minDelay and maxDelay.
func (s *soak) randomDelay(minDelay, maxDelay time.Duration) time.Duration {
	return time.Duration(float64(minDelay) * math.Pow(float64(maxDelay)/float64(minDelay), s.rng.Float64()))
}

// change modifies the share at random. It also deletes files, to keep the share small.
func (s *soak) change() {
	s.t.Helper()
	old, err := filepath.Glob(filepath.Join(s.share, "*"))
	if err != nil {
		s.t.Fatal(err)
	}
	for _, path := range old {
		if filepath.Base(path) != "big" && s.rng.IntN(50) > 0 {
			continue
		}
		if err := os.RemoveAll(path); err != nil {
			s.t.Fatal(err)
		}
	}
	if s.rng.IntN(2) == 0 { // more than one chunk
		lab.Fill(s.t, s.share, "big", 1<<(20+s.rng.IntN(5)))
	}
	lab.Mutate(s.t, s.share, s.rng.Uint64(), 1+s.rng.IntN(30))
	s.rewrite()
}

// rewrite saves a version of the document whose delta has clones of both alignments, data and a hole.
func (s *soak) rewrite() {
	s.t.Helper()
	const maxEdit, zeros = 32 << 10, 256 << 10
	data := s.doc.Data
	for range 1 + s.rng.IntN(20) {
		rest := data[s.rng.IntN(len(data)-maxEdit):]
		n := s.rng.IntN(maxEdit)
		if s.rng.IntN(4) == 0 { // insert instead of overwriting
			copy(rest[n:], rest)
		}
		for i := range n {
			rest[i] = byte(s.rng.Uint32())
		}
	}
	clear(data[len(data)-s.rng.IntN(zeros):])
	if err := os.RemoveAll(s.doc.Path); err != nil { // mutate may have exchanged it with a directory
		s.t.Fatal(err)
	}
	s.doc.Save()
}

// killPoint is a stage of a run after which daemons are killed.
type killPoint struct {
	name     string
	reached  func() bool
	maxDelay time.Duration // approximate duration of the stage
}

// killPoints returns the stages of the next run, as observed on the target's pool.
func (s *soak) killPoints() []killPoint {
	latest := filepath.Join(s.b.Pool.Path(), ".btrmesh/replicas/nas-a/photos/latest")
	before, _ := os.Readlink(latest) // the link is missing before the first commit
	return []killPoint{
		{"the request", func() bool { return true }, time.Second},
		{"staging began", func() bool { return len(s.b.Staged()) > 0 }, 30 * time.Millisecond},
		{"the commit", func() bool { now, _ := os.Readlink(latest); return now != before }, 30 * time.Millisecond},
	}
}

// kill requests a run, kills one or both daemons at a random point in it, and restarts them.
func (s *soak) kill() {
	s.t.Helper()
	killPoints := s.killPoints()
	at := killPoints[s.rng.IntN(len(killPoints))]
	s.request()
	for end := time.Now().Add(time.Second); time.Now().Before(end) && !at.reached(); {
		time.Sleep(50 * time.Microsecond)
	}
	after := s.randomDelay(50*time.Microsecond, at.maxDelay)
	time.Sleep(after)
	victims := [][]*lab.Appliance{{s.a}, {s.a}, {s.b}, {s.b}, {s.a, s.b}}[s.rng.IntN(5)]
	for _, node := range victims {
		s.kills++
		s.t.Logf("%s kill %d: %s, %v after %s",
			time.Now().UTC().Format("15:04:05.000"), s.kills, node.Name, after, at.name)
		node.Kill(syscall.SIGKILL)
	}
	for _, node := range victims {
		node.Start()
	}
}

// request requests a run and returns its number. It fails the test if a daemon has exited unexpectedly.
func (s *soak) request() uint64 {
	s.t.Helper()
	for _, node := range []*lab.Appliance{s.a, s.b} {
		select {
		case <-node.Process.Exited():
			s.t.Fatalf("the daemon of %s exited unexpectedly: %v", node.Name, node.Process.Stop(syscall.SIGKILL))
		default:
		}
	}
	return s.a.Begin(soakTask)
}

// wantConsistent runs the task until it finds no changes. It then checks that the replica equals the
// share, the staging directory is empty and the histories agree.
func (s *soak) wantConsistent() {
	s.t.Helper()
	var last control.Run
	s.a.Eventually(lab.Patience, "the target is up to date", func() bool {
		last = s.finish(s.request())
		return last.Result == control.ResultUnchanged
	})
	want, err := btrfstest.Digest(s.share)
	if err != nil {
		s.t.Fatal(err)
	}
	got, err := btrfstest.Digest(s.b.Newest("nas-a", "photos"))
	if err != nil {
		s.t.Fatal(err)
	}
	if want.Sum() != got.Sum() {
		s.t.Errorf("the replica differs from the share:\n%s", btrfstest.Diff(want, got))
	}
	if staged := s.b.Staged(); len(staged) > 0 {
		s.t.Errorf("in staging after run %d: %q", last.Number, staged)
	}
	s.wantOneHistory(last.Number)
	if s.t.Failed() {
		s.t.FailNow()
	}
}

// errOutcomeUnknown stops following a run whose result only the next run can determine.
var errOutcomeUnknown = errors.New("outcome unknown until the next run")

// finish waits for a run to end and returns it. It returns the zero Run if the outcome is still unknown.
func (s *soak) finish(number uint64) control.Run {
	s.t.Helper()
	var last control.Run
	err := control.Follow(s.t.Context(), s.a.Client, control.RouteRunFollow,
		control.FollowRun{Task: soakTask, Run: number}, func(p control.Answer[control.Run]) error {
			switch {
			case p.Value.Result.Final():
				last = p.Value
			case p.Value.Reason != "" && !p.Value.Started.IsZero():
				return errOutcomeUnknown
			}
			return nil
		})
	if err != nil && !errors.Is(err, errOutcomeUnknown) {
		s.t.Fatal(err)
	}
	return last
}

// wantOneHistory checks that both sides agree on the result of every run since the previous call. Only
// the source records a run that found no changes.
func (s *soak) wantOneHistory(newest uint64) {
	s.t.Helper()
	n := int64(newest - s.seen)
	sent, err := control.Call(s.t.Context(), s.a.Client, control.RouteTaskHistory,
		control.HistoryRequest{Task: soakTask, Limit: n})
	if err != nil {
		s.t.Fatal(err)
	}
	received, err := control.Call(s.t.Context(), s.b.Client, control.RouteReceiveHistory,
		control.HistoryRequest{Replica: soakReplica, Limit: n})
	if err != nil {
		s.t.Fatal(err)
	}
	targetRuns := map[uint64]control.Run{}
	for _, r := range received.Value {
		targetRuns[r.Number] = r
	}
	for _, sourceRun := range sent.Value {
		s.saved += sourceRun.SavedBytes
		r, known := targetRuns[sourceRun.Number]
		differs := known && r.Result != sourceRun.Result
		missingOnTarget := !known && sourceRun.Result == control.ResultOK
		if sourceRun.Result == control.ResultRunning || differs || missingOnTarget {
			s.t.Errorf("run %d is %q (%s) for its source, %q (%s) for its target",
				sourceRun.Number, sourceRun.Result, sourceRun.Reason, r.Result, r.Reason)
		}
	}
	s.seen = newest
}

package ownersim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

// Config describes one simulation.
type Config struct {
	Script   *Script       // has the seed, and receives each line before it is played
	Replay   bool          // play the lines of Script instead of choosing new ones
	Steps    int           // the minimum number of operations to choose
	Patience time.Duration // how long a status may be wrong while all connections are up
	Virtual  bool          // time is virtual, so the owner may let days pass; every appliance is then a Clock
	Tally    *Tally
	Previews bool // play only the episodes that compare previews and remedies with their results; needs Virtual
	// Edits plays only changes of what is copied, where and how, and checks the table of copies after each. It needs Virtual.
	// The first appliance must be a Browser that finds its pools itself, and its USB disk must be unplugged.
	Edits bool
	// Outsider, if not nil, is a further daemon, and the only one that the appliances can reach without its help.
	Outsider Appliance
}

const (
	reportReuse    = 1050 * time.Millisecond // a status may repeat reports for this long
	reconciliation = 25 * time.Second        // for a policy to notice a change
	reconnectTime  = time.Minute             // to notice that an appliance stopped or started
	maxBackoff     = 3 * time.Minute         // that a task may wait after it failed during a simulation
	day            = 24 * time.Hour
)

// firstShare is the share that every set-up creates.
const firstShare = "photos"

// node is an appliance and the owner's knowledge of it.
type node struct {
	Appliance
	configuration

	down        bool
	lost        bool
	serviceOff  bool
	unplugged   bool // the disk of USB
	full        bool // the disk of Pool
	wrongClock  bool
	restores    map[string]restoration // by the name of the requested share
	heirs       map[string]string      // by lost appliance: the successor to which this one gave its replicas
	reversion   *reversion             // the rollback, failover or failback that has not ended
	recoverable volumes                // the disks when its last recovery began
	vault       *vault                 // nil unless it writes one
	recovering  bool                   // any restored share may appear
}

type sim struct {
	Config
	intent
	ledger
	reversions
	editing

	t        *testing.T
	nodes    []*node
	outsider *node // nil without Config.Outsider
	log      []string
	serial   int
	steps    int

	checkedSteps int // steps at the end of the last episode

	// See beginLine.
	line     uint64
	random   *rand.Rand
	newNames uint64 // made by this line

	// The operations of one episode concern one share name on one appliance.
	at   *node
	name string

	// The result of settle holds until time passes or the owner acts.
	statuses     map[*node]control.Status
	settledAt    time.Time
	settledAfter int // entries of the log

	poweredAt time.Time // when an appliance last stopped or started
	shortened bool      // some command has set a retention
	killing   bool      // a kill may interrupt the running command
	refusal   *refusal  // the last failed command of this step
	squeezed  *place    // see outgrow
}

// Run runs one simulation on three appliances that are running, unpaired and without shares.
func Run(t *testing.T, c Config, appliances ...Appliance) {
	t.Helper()
	s := &sim{Config: c, t: t, name: firstShare, intent: newIntent(), ledger: newLedger()}
	s.reversions = newReversions()
	s.beginLine(0)
	for _, a := range appliances {
		s.nodes = append(s.nodes, &node{
			Appliance: a, configuration: newConfiguration(), restores: map[string]restoration{}, heirs: map[string]string{},
		})
	}
	if c.Outsider != nil {
		s.useOutsider()
	}
	if c.Edits {
		s.setUpEdits()
	} else {
		s.setUp()
	}
	if c.Replay {
		s.replay()
	} else {
		s.improvise()
	}
	if c.Edits {
		s.finishEdits()
	}
}

// pause ends a step. It lets a random time of up to three days pass, and then checks the mesh.
func (s *sim) pause() {
	s.steps++
	switch n := s.random.IntN(100); {
	case n < 2 && s.Virtual:
		s.hibernate(time.Hour + time.Duration(s.random.Int64N(int64(3*day))))
	case n < 5 && s.Virtual:
		s.wait(6 * time.Minute)
	case n < 6, n < 25 && s.Virtual:
		s.wait(reconciliation)
	}
	s.settle()
}

func (s *sim) wait(d time.Duration) {
	s.note(s.at, "wait %s", d)
	s.sleep(d)
}

// hibernate lets a long time pass. The daemons are stopped meanwhile, because idle ones cost too much CPU.
func (s *sim) hibernate(d time.Duration) {
	s.settle()
	s.stopFor(d)
}

func (s *sim) stopFor(d time.Duration) {
	stopped := s.running()
	for _, n := range stopped {
		n.Stop()
	}
	s.wait(d)
	for _, n := range stopped {
		n.Start()
	}
	s.poweredAt = time.Now()
	s.Tally.add("pause for hours or days")
}

var errBusy = errors.New("the mesh does not come to rest")

// settle waits until the mesh is idle and every status agrees with the disks. It returns those statuses.
func (s *sim) settle() map[*node]control.Status {
	if s.settledAt.Equal(time.Now()) && s.settledAfter == len(s.log) {
		return s.statuses
	}
	statuses := map[*node]control.Status{}
	s.eventually(func() error {
		s.observe()
		busy := false
		for _, n := range s.running() {
			statuses[n] = s.status(n)
			busy = busy || s.isSending(statuses[n])
		}
		s.sleep(100 * time.Millisecond) // a status starts the runs that it finds necessary
		if s.observe() || busy {
			return errBusy
		}
		for _, n := range s.running() {
			s.checkSettings(n, statuses[n])
			if err := s.checkStatus(statuses[n]); err != nil {
				return fmt.Errorf("%w\nstatus of %s: %s", err, n.Name(), describe(statuses[n]))
			}
		}
		return nil
	})
	s.statuses = statuses
	s.settledAt = time.Now()
	s.settledAfter = len(s.log)
	return statuses
}

func (s *sim) isSending(st control.Status) bool {
	return slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.Progress != nil && !s.node(t.Target).down })
}

// eventually fails the test unless check passes once reports have had time to arrive.
func (s *sim) eventually(check func() error) {
	start := time.Now()
	for {
		s.sleep(reportReuse + time.Since(start))
		waited := time.Since(start)
		reconnected := time.Since(s.poweredAt) > reconnectTime
		err := check()
		if err == nil {
			return
		}
		if errors.Is(err, errUnreconciled) {
			waited -= reconciliation
		}
		if waited > s.Patience && reconnected {
			s.fail("%v", err)
		}
	}
}

// await checks the mesh until a problem that the daemons have to solve alone is gone.
func (s *sim) await(problem func(map[*node]control.Status) error) {
	start := time.Now()
	for {
		err := problem(s.settle())
		if err == nil {
			return
		}
		if time.Since(start) > maxBackoff {
			s.fail("the mesh does not recover: %v", err)
		}
		s.sleep(2*time.Second + time.Since(start)/2)
	}
}

func (s *sim) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.t.Context().Done():
	}
}

// available reports whether every member is running and able to replicate.
func (s *sim) available() bool {
	return !slices.ContainsFunc(s.members(), func(n *node) bool {
		return n.down || n.serviceOff || n.unplugged || n.full || (n.vault != nil && n.vault.unplugged)
	})
}

func (s *sim) members() []*node { return filter(s.nodes, func(n *node) bool { return !n.lost }) }

func (s *sim) running() []*node { return s.others(nil) }

func (s *sim) others(except *node) []*node {
	return filter(s.nodes, func(n *node) bool { return !n.down && n != except })
}

func (s *sim) node(name string) *node {
	i := slices.IndexFunc(s.nodes, func(n *node) bool { return n.Name() == name })
	if i < 0 {
		s.fail("there is no appliance %q", name)
	}
	return s.nodes[i]
}

func (s *sim) oneIn(n int) bool { return s.random.IntN(n) == 0 }

func (s *sim) next() int {
	s.serial++
	return s.serial
}

func (s *sim) note(n *node, format string, args ...any) {
	prefix := fmt.Sprintf("line %d, day %s %s: ", s.line, time.Now().Format("2 15:04:05"), n.Name())
	s.log = append(s.log, prefix+fmt.Sprintf(format, args...))
}

func (s *sim) fail(format string, args ...any) {
	s.t.Fatalf("seed %d: %s\nsteps:\n%s\ndisks:\n%s", s.Script.Seed, fmt.Sprintf(format, args...), strings.Join(s.log, "\n"), s.disks)
}

func (s *sim) must(err error) {
	if err != nil {
		s.fail("unexpected error: %v", err)
	}
}

package ownersim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
)

// Config describes one simulation.
type Config struct {
	Seed     uint64
	Steps    int           // the minimum number of operations
	Patience time.Duration // how long a status may be wrong while all connections are up
	Virtual  bool          // time is virtual, so the owner may let minutes pass
	Tally    *Tally
}

const (
	reportReuse   = 1050 * time.Millisecond // a status may repeat reports for this long
	reconnectTime = time.Minute             // to notice that an appliance stopped or started
)

// node is an appliance and the owner's knowledge of it.
type node struct {
	Appliance
	down, lost, serviceOff, hasPolicy bool

	tasks    []control.Task                  // as last listed
	settings map[string]control.TaskSettings // as the owner set them, by task
	names    map[taskName]bool               // every name that the share of a task has had
	grants   map[string]grant                // as the owner set them, by source
	restores map[string][]content            // the acceptable contents of each requested share
}

type taskName struct{ task, share string }

type sim struct {
	Config
	t      *testing.T
	random *rand.Rand
	nodes  []*node
	log    []string
	serial int

	// The operations of one episode concern one share name on one appliance.
	at   *node
	name string

	disks      volumes
	history    map[btrfs.UUID]map[content]time.Time // by share: when each content was overwritten; zero if current
	contents   map[btrfs.UUID]content               // of every subvolume that was seen
	condemned  map[btrfs.UUID]bool                  // subvolumes that the owner deleted by name
	knownBad   map[btrfs.UUID]bool                  // snapshots in which a verification found damage
	suspect    map[btrfs.UUID]bool                  // their unverified relatives, which may count as damaged or intact
	delivered  map[btrfs.UUID]bool                  // snapshots that a target has received
	promotions map[btrfs.UUID]volume                // by share: the snapshot that it was promoted from
	formerName map[btrfs.UUID]string                // by share
	sentInFull map[string]bool                      // replicas for which the owner requested a full run
	pinned     map[btrfs.UUID]string                // the task or replica through which each snapshot was pinned
	releasing  string                               // the task whose snapshots the owner is releasing
	poweredAt  time.Time                            // when an appliance last stopped or started
	corrupted  bool                                 // a disk has had a bad block
	refusal    *refusal                             // the last failed command of this step
}

// Run runs one simulation on three or more appliances that are online and have no shares.
func Run(t *testing.T, c Config, appliances ...Appliance) {
	t.Helper()
	s := &sim{
		Config: c, t: t, random: rand.New(rand.NewPCG(c.Seed, 0)),
		history: map[btrfs.UUID]map[content]time.Time{}, contents: map[btrfs.UUID]content{},
		condemned: map[btrfs.UUID]bool{}, knownBad: map[btrfs.UUID]bool{}, suspect: map[btrfs.UUID]bool{},
		sentInFull: map[string]bool{}, delivered: map[btrfs.UUID]bool{},
		promotions: map[btrfs.UUID]volume{}, formerName: map[btrfs.UUID]string{}, pinned: map[btrfs.UUID]string{},
	}
	for _, a := range appliances {
		s.nodes = append(s.nodes, &node{
			Appliance: a, settings: map[string]control.TaskSettings{}, names: map[taskName]bool{},
			grants: map[string]grant{}, restores: map[string][]content{},
		})
	}
	s.setUp()
	for steps := 0; steps < c.Steps; {
		s.chooseShare()
		episode, _ := pick(s, episodes)
		for _, op := range episode {
			if s.step(op) {
				steps++
			}
		}
	}
	s.repair()
}

func (s *sim) setUp() {
	for _, target := range s.nodes {
		for _, source := range s.others(target) {
			s.must(s.run(target, "pool", "allow", Pool, source.Name()))
		}
	}
	for i, name := range []string{"photos", "Ann's $files"} {
		s.at, s.name = s.nodes[i], name
		s.createShare()
		s.addTask()
	}
	s.settle()
}

// chooseShare selects the subject of an episode. It favours names that have tasks.
func (s *sim) chooseShare() {
	type choice struct {
		at   *node
		name string
	}
	choices := []choice{{s.running()[0], "photos"}}
	for _, n := range s.running() {
		for _, share := range s.disks.shares(n) {
			choices = append(choices, choice{n, share.Path})
		}
		for _, t := range n.shareTasks() {
			choices = append(choices, slices.Repeat([]choice{{n, t.Share}}, 4)...)
		}
	}
	chosen, _ := pick(s, choices)
	s.at, s.name = chosen.at, chosen.name
}

// step applies an operation and checks the result. It reports whether the operation was possible.
func (s *sim) step(op operation) bool {
	s.refusal = nil
	if s.at.down || !op.apply(s) {
		return false
	}
	s.Tally.add(op.name)
	s.settle()
	if r := s.refusal; r != nil && s.random.IntN(2) == 0 {
		s.pasteRefusal(*r)
		s.settle()
	}
	return true
}

// settle waits until the mesh is idle and every status agrees with the disks.
func (s *sim) settle() {
	s.eventually(func() error {
		s.observe()
		statuses := map[*node]control.Status{}
		for _, n := range s.running() {
			statuses[n] = s.status(n)
		}
		s.sleep(100 * time.Millisecond) // a status starts the runs that it finds necessary
		if s.observe() || s.busy() {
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
}

// eventually fails the test unless check passes once reports have had time to arrive.
func (s *sim) eventually(check func() error) {
	start := time.Now()
	for {
		s.sleep(reportReuse + time.Since(start)/2)
		overdue := time.Since(start) > s.Patience && time.Since(s.poweredAt) > reconnectTime
		err := check()
		if err == nil {
			return
		}
		if overdue {
			s.fail("%v", err)
		}
	}
}

func (s *sim) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.t.Context().Done():
	}
}

func (s *sim) busy() bool {
	return slices.ContainsFunc(s.running(), func(n *node) bool {
		return slices.ContainsFunc(n.tasks, func(t control.Task) bool { return t.Progress != nil && !s.node(t.Target).down })
	})
}

// available reports whether every member is running and replicating.
func (s *sim) available() bool {
	return !slices.ContainsFunc(s.nodes, func(n *node) bool { return !n.lost && (n.down || n.serviceOff) })
}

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

// sendsShare reports whether t sends a share rather than a replica.
func sendsShare(t control.Task) bool { return !strings.Contains(t.Share, "@") }

func (n *node) shareTasks() []control.Task { return filter(n.tasks, sendsShare) }

func (n *node) task(name string) control.Task {
	t, _ := last(filter(n.tasks, func(t control.Task) bool { return t.Name == name }))
	return t
}

func (s *sim) next() int {
	s.serial++
	return s.serial
}

func (s *sim) newName() string { return fmt.Sprint("share ", s.next()) }

func (s *sim) note(n *node, format string, args ...any) {
	s.log = append(s.log, time.Now().Format("04:05 ")+n.Name()+": "+fmt.Sprintf(format, args...))
}

func (s *sim) fail(format string, args ...any) {
	s.t.Fatalf("seed %d: %s\nsteps:\n%s\ndisks:\n%s", s.Seed, fmt.Sprintf(format, args...), strings.Join(s.log, "\n"), s.disks)
}

func (s *sim) must(err error) {
	if err != nil {
		s.fail("unexpected error: %v", err)
	}
}

func pick[T any](s *sim, list []T) (item T, ok bool) {
	if len(list) == 0 {
		return item, false
	}
	return list[s.random.IntN(len(list))], true
}

func last[T any](list []T) (item T, ok bool) {
	if len(list) == 0 {
		return item, false
	}
	return list[len(list)-1], true
}

func filter[S ~[]T, T any](list S, keep func(T) bool) (kept S) {
	for _, item := range list {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// Tally counts operations and checks across simulations. The zero value is ready
// to use, and it is safe for concurrent use.
type Tally struct {
	mu     sync.Mutex
	counts map[string]int
}

func (t *Tally) add(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[string]int{}
	}
	t.counts[name]++
}

// String lists the counts, one per line.
func (t *Tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(t.counts)) {
		fmt.Fprintf(&b, "\n%7d %s", t.counts[name], name)
	}
	return b.String()
}

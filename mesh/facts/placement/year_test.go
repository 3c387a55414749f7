package placement

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"btrmesh/internal/parse"
	"btrmesh/state"
)

const (
	simulatedAppliances = 100
	sharesPerSource     = 20
	grantsPerSource     = 6
	quota               = 130 // the shares of a source need about 420 in all
	flapping            = 10  // appliances below this number are offline two days out of three
)

// fate is the state of one appliance in the simulation.
type fate struct {
	removed        bool
	back, lastSeen time.Time
}

// room returns the unused quota of a source on an appliance, and whether it has a grant there.
func (m *mesh) room(holder int) (room int64, granted bool) {
	distance := (holder - int(m.Source[1]) + simulatedAppliances) % simulatedAppliances
	if distance == 0 || distance > grantsPerSource {
		return 0, false
	}
	room = quota
	for _, t := range m.tasks {
		if t.Target == appliance(holder) {
			room -= m.Shares[t.Share[1]].Size
		}
	}
	return room, true
}

func (m *mesh) observe(fates []fate, now time.Time) {
	m.Now, m.Holders = now, m.Holders[:0]
	for i, f := range fates {
		h := Holder{ID: appliance(i), Trust: state.TrustGiven, Online: f.lastSeen.Equal(now), LastSeen: f.lastSeen}
		if room, granted := m.room(i); granted && h.Online {
			h.Pools = []Pool{{UUID: pool(i), Name: "tank", Room: room}}
		}
		if !f.removed {
			m.Holders = append(m.Holders, h)
		}
	}
	for i := range m.tasks {
		m.tasks[i].Stored = true
	}
}

// liveCopies counts, by share, the copies on appliances that were seen in the last three days.
func (m *mesh) liveCopies(fates []fate) (copies [sharesPerSource]int) {
	for _, t := range m.tasks {
		if f := fates[t.Target[1]]; !f.removed && m.Now.Sub(f.lastSeen) < 3*parse.Day {
			copies[t.Share[1]]++
		}
	}
	return copies
}

// checkDay reconciles once and returns the number of new copies and of shares that still lack one.
func (m *mesh) checkDay(t *testing.T, fates []fate) (added, short int) {
	t.Helper()
	before := m.liveCopies(fates)
	m.step()
	after := m.liveCopies(fates)
	for i := range after {
		if after[i] > max(before[i], 2) {
			t.Fatalf("%v: a share went from %d to %d copies", m.Now, before[i], after[i])
		}
		added, short = added+after[i]-before[i], short+max(2-after[i], 0)
	}
	for _, h := range m.Holders {
		room, granted := m.room(int(h.ID[1]))
		if room < 0 || (!granted && added > 0 && hasTarget(m.tasks, h.ID)) {
			t.Fatalf("%v: a grant was exceeded", m.Now)
		}
		if !granted || !h.Online {
			continue
		}
		for i, s := range m.Shares {
			if after[i] < 2 && s.Size <= room && !slices.ContainsFunc(m.tasks, func(t Task) bool { return t.Share == s.UUID && t.Target == h.ID }) {
				t.Fatalf("%v: a share lacks a copy although there is room", m.Now)
			}
		}
	}
	return added, short
}

//test:long
func TestReconcile_YearOfFailures(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	fates, sources := make([]fate, simulatedAppliances), make([]*mesh, simulatedAppliances)
	for i := range sources {
		m := newMesh(0, shareNames(sharesPerSource)...)
		m.Source, m.policy.Copies, sources[i] = appliance(i), 2, m
		for j := range m.Shares {
			m.Shares[j].Size = 1 + random.Int64N(20)
		}
	}
	start := sources[0].Now
	var placed, shortDays int
	for day := range 365 {
		now := start.Add(time.Duration(day) * parse.Day)
		for i := range fates {
			f := &fates[i]
			if f.removed || now.Before(f.back) {
				continue
			}
			f.lastSeen = now
			switch accident := random.IntN(2000); {
			case i < flapping:
				f.back = now.Add(3 * parse.Day)
			case accident == 0:
				f.removed = true
			case accident < 20:
				f.back = now.Add(parse.Day << random.IntN(6))
			}
		}
		for i, m := range sources {
			if fates[i].lastSeen.Equal(now) && !fates[i].removed {
				m.observe(fates, now)
				added, short := m.checkDay(t, fates)
				placed, shortDays = placed+added, shortDays+short
			}
		}
	}
	if got := len(sources[0].tasks); got != 2*sharesPerSource {
		t.Errorf("a source with only flapping targets has %d tasks", got)
	}
	if placed <= 2*sharesPerSource*simulatedAppliances || shortDays == 0 {
		t.Errorf("the simulation is too easy: %d copies placed, %d days short", placed, shortDays)
	}
}

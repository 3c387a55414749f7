package clock

import (
	"log/slog"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/state"
)

const day = 24 * time.Hour

// machine has a clock that can be set wrong.
type machine struct {
	*Watch
	t    *testing.T
	deps Deps
	skew time.Duration
}

func onMachine(t *testing.T, test func(*machine)) {
	t.Helper()
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close() //nolint:errcheck // in memory
	m := &machine{t: t}
	m.deps = Deps{Store: store, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return time.Now().Add(m.skew) }}
	if err := store.Update(func(tx *state.Tx) error { return tx.PutAppliance(state.Appliance{ID: certs.ID{1}, Name: "nas"}) }); err != nil {
		t.Fatal(err)
	}
	m.Watch = New(m.deps)
	if err := m.Save(); err != nil {
		t.Fatal(err)
	}
	test(m)
}

func (m *machine) restart() { m.Watch = New(m.deps) }

func TestWatch_NoticesJumps(t *testing.T) {
	for step, isJump := range map[time.Duration]bool{
		0: false, day: false, -time.Minute: false, 3 * day: true, 3650 * day: true, -2 * time.Hour: true, -3650 * day: true,
	} {
		for _, whileStopped := range []bool{false, true} {
			onMachine(t, func(m *machine) {
				before := m.Read().SteadySince
				m.skew = step
				if whileStopped {
					m.restart()
				}
				after := m.Read()
				if jumped := !after.SteadySince.Equal(before); jumped != isJump {
					t.Errorf("a step of %v, while stopped %v: jumped = %v", step, whileStopped, jumped)
				}
				m.restart()
				if stored := m.Read().SteadySince; stored.Sub(after.SteadySince).Abs() > time.Millisecond {
					t.Errorf("a step of %v: steady since %v, but since %v after a restart", step, after.SteadySince, stored)
				}
			})
		}
	}
}

func TestWatch_MemberConfirmsOnlyAGapOfMonths(t *testing.T) {
	for name, c := range map[string]struct {
		step, member time.Duration
		confirmed    bool
	}{
		"holiday":            {30 * day, 30 * day, true},
		"member disagrees":   {30 * day, 0, false},
		"both are years off": {3650 * day, 3650 * day, false},
		"both went back":     {-30 * day, -30 * day, false},
	} {
		onMachine(t, func(m *machine) {
			before := m.Read().SteadySince
			m.skew = c.step
			m.Hear(time.Now().Add(c.member))
			m.restart()
			if confirmed := m.Read().SteadySince.Sub(before).Abs() < time.Millisecond; confirmed != c.confirmed {
				t.Errorf("%s: confirmed = %v", name, confirmed)
			}
		})
	}
}

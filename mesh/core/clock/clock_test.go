package clock

import (
	"log/slog"
	"slices"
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

func TestWatch_BelievesAMachineThatIsSwitchedOffRegularly(t *testing.T) {
	const week, weekend = 7 * day, 62 * time.Hour
	nights := slices.Repeat([]time.Duration{day}, 60)
	for name, c := range map[string]struct {
		steps      []time.Duration // the daemon is stopped during each
		wantSteady time.Duration
	}{
		"on once a week":         {slices.Repeat([]time.Duration{week}, 16), 15 * week},
		"off on weekends":        {[]time.Duration{weekend, day, day, day, day, weekend + day, day}, weekend + 6*day},
		"a much longer gap":      {[]time.Duration{week, week, 40 * day}, 0},
		"regular again":          {[]time.Duration{week, 40 * day, week, week}, 2 * week},
		"long after a holiday":   {slices.Concat([]time.Duration{30 * day}, nights, []time.Duration{20 * day}), 0},
		"wrong, right and wrong": {[]time.Duration{30 * day, -30 * day, 30 * day}, 0},
		"years, twice":           {[]time.Duration{365 * day, 365 * day}, 0},
	} {
		onMachine(t, func(m *machine) {
			for _, step := range c.steps {
				m.skew += step
				m.restart()
				if err := m.Save(); err != nil {
					t.Fatal(err)
				}
			}
			now := m.Read()
			if steady := now.Now.Sub(now.SteadySince).Round(time.Hour); steady != c.wantSteady {
				t.Errorf("%s: steady for %v, want %v", name, steady, c.wantSteady)
			}
		})
	}
}

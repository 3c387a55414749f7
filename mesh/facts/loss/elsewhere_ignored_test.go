package loss

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state/task"
)

// addVault gives a a copy of the sequence 8 that leaves out *.mp4.
func (m *pair) addVault() inventory.Copy {
	c := *m.copy
	c.ID.Holder = sourceID
	c.PoolName = "vault/usb"
	c.Snapshot = btrfs.UUID{8}
	c.Sequence = 8
	c.Ignored.Patterns = "*.mp4"
	m.a.Copies = append(m.a.Copies, c)
	return c
}

func TestSurvey_LeftOut(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*pair)
		want   string
	}{
		"another whole copy":    {func(*pair) {}, ""},
		"stopped at that state": {func(m *pair) { m.task.Phase, m.copy.Sequence = task.Archived, 8 }, ""},
		"stopped earlier":       {func(m *pair) { m.task.Phase = task.Archived }, "*.mp4"},
		"damaged":               {func(m *pair) { m.copy.State = inventory.Damaged }, "*.mp4"},
		"unplugged":             {func(m *pair) { m.copy.Offline = true }, "*.mp4"},
		"silent holder":         {func(m *pair) { m.copy.ObservedAt = askedAt.Add(-time.Second) }, "*.mp4"},
	} {
		m := newPair()
		doomed := m.addVault()
		doomed.ID.Pool = btrfs.UUID{21}
		doomed.Ignored.Patterns = ""
		c.change(m)
		if got := m.survey().LeftOut(doomed).String(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSurvey_LacksCopyOfIgnored(t *testing.T) {
	stop := func(m *pair) { m.task.Phase = task.Disabled }
	catchUp := func(m *pair) { m.copy.Sequence = 8 }
	unplug := func(m *pair) { m.copy.Offline = true }
	for name, c := range map[string]struct {
		changes []func(*pair)
		want    bool
	}{
		"whole copy":            {nil, false},
		"away":                  {[]func(*pair){unplug}, false},
		"stopped at that state": {[]func(*pair){stop, catchUp}, false},
		"stopped earlier":       {[]func(*pair){stop}, true},
		"stopped and unread":    {[]func(*pair){stop, catchUp, unplug}, true},
		"removed":               {[]func(*pair){func(m *pair) { m.b.Copies = nil }}, true},
		"damaged":               {[]func(*pair){func(m *pair) { m.copy.State = inventory.Damaged }}, true},
		"filtered too":          {[]func(*pair){func(m *pair) { m.copy.Ignored.Patterns = "*.iso" }}, true},
	} {
		m := newPair()
		filtered := m.addVault()
		for _, change := range c.changes {
			change(m)
		}
		if got := m.survey().LacksCopyOfIgnored(filtered); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

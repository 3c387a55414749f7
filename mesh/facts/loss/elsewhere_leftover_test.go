package loss

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state/task"
)

// afterFailback returns a pair whose b has stood in from the sequence 7, and has handed its sequence 26 back.
func afterFailback() *pair {
	m := newPair()
	forks := model.Forks{{Share: photosUUID, Sequence: 7}}
	last := model.Position{Origin: btrfs.UUID{4}, Subvolume: otherUUID, Sequence: 26, Exact: true, Forks: forks}
	m.copy.Sequence = 50
	m.copy.Forks = model.Forks{{Share: otherUUID, Sequence: 26}}
	m.b.Tasks = []inventory.Task{{
		Kind: lifecycle.Replicate, Phase: task.HandedOver, Role: shares.HandedOver, StandIn: true, ID: photosUUID, ShareName: "photos",
		Share: inventory.ShareID{Appliance: holderID, Subvolume: otherUUID}, Target: sourceID, BasePosition: last,
	}}
	m.a.Copies = []inventory.Copy{{
		ID: inventory.ReplicaID{Source: holderID, Holder: sourceID, Key: "photos"}, State: inventory.Promoted, ObservedAt: askedAt,
		Share: otherUUID, Snapshot: last.Origin, Sequence: last.Sequence, Exact: true, Forks: forks,
	}}
	return m
}

func TestSurvey_ReplicaLivesOn(t *testing.T) {
	byEarlierRelease := func(m *pair) { m.copy.Forks = m.copy.Forks.Leaving(otherUUID) }
	unchanged := func(m *pair) { m.copy.Sequence = 7 }
	laterWork := func(m *pair) {
		m.a.Copies[0].State = inventory.Intact
		m.a.Copies[0].Sequence = 40
	}
	for name, c := range map[string]struct {
		changes []func(*pair)
		want    bool
	}{
		"taken back":                           {nil, true},
		"taken back by an earlier release":     {[]func(*pair){byEarlierRelease}, true},
		"later work":                           {[]func(*pair){laterWork}, false},
		"later work, after an earlier release": {[]func(*pair){byEarlierRelease, laterWork}, false},
		"unchanged":                            {[]func(*pair){unchanged}, true},
		"unchanged, and not sent since":        {[]func(*pair){unchanged, func(m *pair) { m.copy.Forks = nil }}, false},
		"unchanged, but later work":            {[]func(*pair){unchanged, laterWork}, false},
		"silent holder":                        {[]func(*pair){func(m *pair) { m.copy.ObservedAt = askedAt.Add(-time.Second) }}, false},
		"filtered copy":                        {[]func(*pair){func(m *pair) { m.copy.Ignored.Patterns = "*.iso" }}, false},
		"damaged copy":                         {[]func(*pair){func(m *pair) { m.copy.State = inventory.Damaged }}, false},
		"unplugged copy":                       {[]func(*pair){func(m *pair) { m.copy.Offline = true }}, false},
	} {
		m := afterFailback()
		for _, change := range c.changes {
			change(m)
		}
		if got := m.survey().ReplicaLivesOn(m.a.Copies[0]); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestSurvey_ShareLivesOn(t *testing.T) {
	withPart := func(phase task.Phase) func(*pair) {
		return func(m *pair) { m.b.Tasks = append(m.b.Tasks, partOf(m.b.Tasks[0], phase)) }
	}
	for name, c := range map[string]struct {
		change func(*pair)
		want   bool
	}{
		"handed back":        {func(*pair) {}, true},
		"deleted":            {func(m *pair) { m.b.Tasks[0].Drift = inventory.Deleted }, true},
		"changed afterwards": {func(m *pair) { m.b.Tasks[0].Drift = inventory.Diverged }, false},
		"unreadable":         {func(m *pair) { m.b.Tasks[0].Drift = inventory.Unreadable }, false},
		"undone":             {func(m *pair) { m.b.Tasks[0].Phase = task.Disabled }, false},
		"unsent part":        {withPart(task.Disabled), false},
		"archived part":      {withPart(task.Archived), true},
	} {
		m := afterFailback()
		c.change(m)
		if got := m.survey().ShareLivesOn(m.share(m.b.Tasks[0])); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

package loss

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state/task"
)

var (
	askedAt               = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)
	sourceID, holderID    = certs.ID{1}, certs.ID{2}
	photosUUID, otherUUID = btrfs.UUID{1}, btrfs.UUID{3}
)

// pair has two members, of which a copies photos to b. Both have answered.
type pair struct {
	a, b inventory.Member
	task *inventory.Task
	copy *inventory.Copy
}

func newPair() *pair {
	m := &pair{
		a: inventory.Member{ID: sourceID, Online: true, Report: inventory.Report{At: askedAt}},
		b: inventory.Member{ID: holderID, Online: true, Report: inventory.Report{At: askedAt}},
	}
	m.a.Tasks = []inventory.Task{{
		Kind: lifecycle.Replicate, Phase: task.Active, Share: inventory.ShareID{Appliance: sourceID, Subvolume: photosUUID},
		ID: photosUUID, ShareName: "photos", Pool: btrfs.UUID{20}, Target: holderID, TargetPool: "tank", Key: "photos",
	}}
	m.b.Copies = []inventory.Copy{{
		ID: inventory.ReplicaID{Source: sourceID, Holder: holderID, Key: "photos"}, PoolName: "tank", State: inventory.Intact,
		Share: photosUUID, Snapshot: btrfs.UUID{2}, Sequence: 7, Exact: true, ObservedAt: askedAt,
	}}
	m.task = &m.a.Tasks[0]
	m.copy = &m.b.Copies[0]
	return m
}

func (m *pair) survey() Survey { return Elsewhere(inventory.Of(m.a, m.b), askedAt) }

func (m *pair) share(t inventory.Task) *sharetree.Share {
	return sharetree.Of(m.survey().inv).ShareOf(t)
}

// partOf returns a task for a deleted part of the share of t.
func partOf(t inventory.Task, phase task.Phase) inventory.Task {
	t.Phase = phase
	t.Share.Subvolume = btrfs.UUID{9}
	t.ShareName += "/raw"
	t.Key += "/raw"
	t.Drift = inventory.Deleted
	return t
}

func TestSurvey_IsPresent(t *testing.T) {
	deletePart := func(m *pair) { m.a.Tasks = append(m.a.Tasks, partOf(*m.task, task.Active)) }
	for name, c := range map[string]struct {
		change func(*pair)
		want   bool
	}{
		"present":                     {func(*pair) {}, true},
		"disabled task":               {func(m *pair) { m.task.Phase = task.Disabled }, true},
		"archived task":               {func(m *pair) { m.task.Phase, m.task.ShareExists = task.Archived, true }, true},
		"deleted":                     {func(m *pair) { m.task.Drift = inventory.Deleted }, false},
		"unreadable":                  {func(m *pair) { m.task.Drift = inventory.Unreadable }, false},
		"deleted part without a copy": {deletePart, true},
		"deleted part with a copy":    {func(m *pair) { deletePart(m); m.copy.Share = m.a.Tasks[1].Share.Subvolume }, false},
	} {
		m := newPair()
		c.change(m)
		if got := m.survey().IsPresent(m.share(m.a.Tasks[0])); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestSurvey_Outlives(t *testing.T) {
	shareGone := func(m *pair) { m.task.Drift = inventory.Deleted }
	copyGone := func(m *pair) { m.b.Copies = nil }
	cases := map[string]struct {
		changes []func(*pair)
		except  bool // the copy on nas-b is the one to be deleted
		want    bool
	}{
		"only the share":   {[]func(*pair){copyGone}, false, true},
		"only the copy":    {[]func(*pair){shareGone}, false, true},
		"neither":          {[]func(*pair){shareGone, copyGone}, false, false},
		"only this copy":   {[]func(*pair){shareGone}, true, false},
		"promoted":         {[]func(*pair){shareGone, func(m *pair) { m.copy.State = inventory.Promoted }}, true, true},
		"damaged copy":     {[]func(*pair){shareGone, func(m *pair) { m.copy.State = inventory.Damaged }}, false, false},
		"unplugged copy":   {[]func(*pair){shareGone, func(m *pair) { m.copy.Offline = true }}, false, false},
		"stale copy":       {[]func(*pair){shareGone, func(m *pair) { m.copy.ObservedAt = askedAt.Add(-time.Second) }}, false, false},
		"stale source":     {[]func(*pair){copyGone, func(m *pair) { m.a.At = askedAt.Add(-time.Second) }}, false, false},
		"archived task":    {[]func(*pair){copyGone, func(m *pair) { m.task.Phase = task.Archived }}, false, false},
		"relay task":       {[]func(*pair){copyGone, func(m *pair) { m.task.Kind = lifecycle.Relay }}, false, false},
		"another share":    {[]func(*pair){copyGone, func(m *pair) { m.task.Share.Subvolume = otherUUID }}, false, false},
		"displaced share":  {[]func(*pair){copyGone, func(m *pair) { m.task.Drift = inventory.Displaced }}, false, true},
		"diverged share":   {[]func(*pair){copyGone, func(m *pair) { m.task.Drift = inventory.Diverged }}, false, true},
		"unreadable share": {[]func(*pair){copyGone, func(m *pair) { m.task.Drift = inventory.Unreadable }}, false, false},
	}
	for name, c := range cases {
		m := newPair()
		var except inventory.ReplicaID
		if c.except {
			except = m.copy.ID
		}
		for _, change := range c.changes {
			change(m)
		}
		if got := m.survey().Outlives(photosUUID, []inventory.Copy{{ID: except}}); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

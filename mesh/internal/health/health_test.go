package health

import (
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/state/task"
)

var (
	now              = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)
	nasA, nasB, nasC = certs.ID{1}, certs.ID{2}, certs.ID{3}
	photos, snapshot = btrfs.UUID{1}, btrfs.UUID{2}
)

// mesh has three members. nas-a replicates photos to nas-b every five minutes.
type mesh struct {
	a, b, c inventory.Member
	task    *inventory.Task
	copy    *inventory.Copy
}

func newMesh() *mesh {
	member := func(id certs.ID) inventory.Member {
		return inventory.Member{ID: id, Online: true, Report: inventory.Report{At: now}}
	}
	m := &mesh{a: member(nasA), b: member(nasB), c: member(nasC)}
	settings := task.Settings{EverySeconds: 300}
	m.a.Tasks = []inventory.Task{{
		Kind: lifecycle.Replicate, Phase: task.Active, Settings: settings, Share: inventory.ShareID{Appliance: nasA, Subvolume: photos},
		Target: nasB, TargetPool: "tank", Key: "photos", Base: snapshot, CommittedAt: now.Add(-time.Minute),
	}}
	m.b.Copies = []inventory.Copy{{
		ID:       inventory.ReplicaID{Source: nasA, Holder: nasB, Key: "photos"},
		PoolName: "tank", State: inventory.Intact, Share: photos, Snapshot: snapshot, Settings: settings,
		TakenAt: now.Add(-24 * time.Hour), AsOf: now.Add(-time.Minute), ObservedAt: now,
	}}
	m.task, m.copy = &m.a.Tasks[0], &m.b.Copies[0]
	return m
}

// copyToC gives nas-c a copy like that of nas-b, sent by source.
func (m *mesh) copyToC(source certs.ID) *inventory.Copy {
	m.c.Copies = []inventory.Copy{*m.copy}
	c := &m.c.Copies[0]
	c.ID.Source, c.ID.Holder = source, nasC
	return c
}

func (m *mesh) age(d time.Duration) { m.copy.AsOf = now.Add(-d) }

func (m *mesh) inventory() *inventory.Inventory { return inventory.Of(m.a, m.b, m.c) }

func promote(c *inventory.Copy) {
	c.State, c.Promotion.Subvolume = inventory.Promoted, btrfs.UUID{9, c.ID.Holder[0]}
}

func TestAssess(t *testing.T) {
	cases := map[string]struct {
		change func(*mesh)
		want   string // the status of each share; "!" marks Critical
	}{
		"healthy":                  {func(*mesh) {}, "safe"},
		"renamed":                  {func(m *mesh) { m.task.ShareName = "other" }, "safe"},
		"disabled":                 {func(m *mesh) { m.task.Phase = task.Disabled; m.age(time.Hour) }, ""},
		"first run":                {func(m *mesh) { m.b.Copies, m.task.CommittedAt = nil, time.Time{} }, "pending"},
		"first run fails":          {func(m *mesh) { m.b.Copies, m.task.CommittedAt, m.task.Failing = nil, time.Time{}, true }, "no_copy!"},
		"target never reported":    {func(m *mesh) { m.b.Report = inventory.Report{} }, "pending"},
		"report predates commit":   {func(m *mesh) { m.b.Report = inventory.Report{At: now.Add(-time.Hour)} }, "pending"},
		"replica deleted":          {func(m *mesh) { m.b.Copies = nil }, "no_copy!"},
		"replica damaged":          {func(m *mesh) { m.copy.State = inventory.Damaged }, "no_copy!"},
		"unknown state":            {func(m *mesh) { m.copy.State = "future" }, "no_copy!"},
		"replica of another share": {func(m *mesh) { m.copy.Share = btrfs.UUID{7} }, "pending"},
		"copy on the same disk":    {func(m *mesh) { m.copy.ID.Holder = nasA }, "no_copy!"},
		"one of two is damaged":    {func(m *mesh) { m.copyToC(nasA).State = inventory.Damaged }, "safe"},
		"late":                     {func(m *mesh) { m.age(10 * time.Minute) }, "late"},
		"very late":                {func(m *mesh) { m.age(time.Hour) }, "late!"},
		"outside its window":       {func(m *mesh) { m.age(time.Hour); m.task.Settings.Window = "02:00-03:00" }, "safe"},
		"rescheduled":              {func(m *mesh) { m.age(time.Hour); m.task.Settings.EverySeconds = 86400 }, "safe"},
		"holder forgot a check":    {func(m *mesh) { m.age(time.Hour); m.task.AsOf = now }, "safe"},
		"newest snapshot deleted":  {func(m *mesh) { m.age(time.Hour); m.task.AsOf, m.task.Base = now, btrfs.UUID{7} }, "late!"},
		"relay of a stale replica": {func(m *mesh) { m.copyToC(nasB); m.age(time.Hour) }, "late!"},
		"relay of a fresh replica": {func(m *mesh) { m.copyToC(nasB); m.b.Online = false }, "safe"},
		"holder offline":           {func(m *mesh) { m.b.Online = false }, "offline"},
		"old report":               {func(m *mesh) { m.copy.ObservedAt = now.Add(-2 * time.Minute) }, "offline"},
		"target removed":           {func(m *mesh) { m.b = inventory.Member{} }, "no_copy!"},
		"nested subvolume":         {func(m *mesh) { m.task.Omits = []string{"raw"} }, "incomplete"},
		"share deleted":            {func(m *mesh) { m.task.Drift = inventory.Deleted }, "deleted!"},
		"share displaced":          {func(m *mesh) { m.task.Drift = inventory.Displaced }, "displaced"},
		"source damaged":           {func(m *mesh) { m.copy.SourceDamaged = true }, "source_damaged!"},
		"legacy source":            {func(m *mesh) { m.task.Share.Subvolume = btrfs.UUID{} }, "safe"},
		"source lost its task":     {func(m *mesh) { m.a.Tasks = nil; m.age(time.Hour) }, "late!"},
		"source removed":           {func(m *mesh) { m.a = inventory.Member{} }, "orphaned"},
		"orphan with two copies":   {func(m *mesh) { m.a = inventory.Member{}; m.copyToC(nasA) }, ""},
		"orphan recovered":         {func(m *mesh) { m.a = inventory.Member{}; promote(m.copyToC(nasB)) }, "no_copy!"},
		"promoted after handover":  {func(m *mesh) { m.task.Phase = task.HandedOver; promote(m.copy) }, "no_copy!"},
		"promoted twice":           {func(m *mesh) { m.task.Phase = task.Retired; promote(m.copyToC(nasA)); promote(m.copy) }, "split! split!"},
		"written after failover":   {func(m *mesh) { m.task.Phase, m.task.Drift = task.Retired, inventory.Diverged }, "diverged"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			m := newMesh()
			c.change(m)
			var got []string
			for _, p := range Assess(m.inventory(), now) {
				if (p.Status == Safe) != (p.Severity == OK) {
					t.Errorf("%s has severity %d", p.Status, p.Severity)
				}
				if p.Severity == Critical {
					p.Status += "!"
				}
				got = append(got, string(p.Status))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestNeedsRun(t *testing.T) {
	cases := map[string]struct {
		change func(*mesh)
		want   bool
	}{
		"healthy":          {func(*mesh) {}, false},
		"legacy target":    {func(m *mesh) { m.copy.Snapshot = btrfs.UUID{} }, false},
		"replica deleted":  {func(m *mesh) { m.b.Copies = nil }, true},
		"newest deleted":   {func(m *mesh) { m.copy.Snapshot = btrfs.UUID{7} }, true},
		"rolled back":      {func(m *mesh) { m.task.Drift = inventory.RolledBack }, true},
		"pool unavailable": {func(m *mesh) { m.b.Copies, m.b.Pools = nil, []inventory.Pool{{Name: "tank"}} }, false},
		"still promoted":   {func(m *mesh) { m.task.Phase = task.TargetPromoted; promote(m.copy) }, false},
		"promotion undone": {func(m *mesh) { m.task.Phase, m.task.CommittedAt = task.TargetPromoted, time.Time{} }, true},
		"target still off": {func(m *mesh) { m.task.Failing, m.task.TargetOff = true, true }, false},
		"target on again":  {func(m *mesh) { m.task.Failing, m.task.TargetOff, m.b.ServiceOn = true, true, true }, true},
		"backing off":      {func(m *mesh) { m.b.Copies, m.task.Failing = nil, true }, false},
	}
	for name, c := range cases {
		m := newMesh()
		c.change(m)
		if got := NeedsRun(m.inventory(), *m.task); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

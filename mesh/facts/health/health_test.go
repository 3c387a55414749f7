package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state/task"
)

var (
	now                   = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)
	nasA, nasB, nasC      = certs.ID{1}, certs.ID{2}, certs.ID{3}
	photos, snapshot, raw = btrfs.UUID{1}, btrfs.UUID{2}, btrfs.UUID{3}
)

// mesh has three members. nas-a replicates photos to nas-b every five minutes.
type mesh struct {
	a, b, c inventory.Member
	task    *inventory.Task
	copy    *inventory.Copy
}

func newMesh() *mesh {
	member := func(id certs.ID) inventory.Member {
		return inventory.Member{ID: id, Online: true, At: now, Pools: []inventory.Pool{{Name: "tank", Complete: true}}}
	}
	m := &mesh{a: member(nasA), b: member(nasB), c: member(nasC)}
	settings := task.Settings{EverySeconds: 300}
	m.a.Tasks = []inventory.Task{{
		Kind: lifecycle.Replicate, Phase: task.Active, Settings: settings, Share: inventory.ShareID{Appliance: nasA, Subvolume: photos},
		ShareName: "photos", Target: nasB, TargetPool: "tank", Key: "photos", Base: snapshot, CommittedAt: now.Add(-time.Minute),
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

// requireRaw makes the copy of photos need the nested subvolume raw.
func (m *mesh) requireRaw() {
	m.copy.ListsParts = true
	m.copy.Parts = []inventory.Part{{Path: "raw", Share: raw}}
}

// nest is like requireRaw, and replicates raw to nas-b too. It returns that copy.
func (m *mesh) nest() *inventory.Copy {
	task, held := *m.task, *m.copy
	m.requireRaw()
	task.Share.Subvolume, task.ShareName, task.Key = raw, "photos/raw", "photos/raw"
	held.Share, held.ID.Key, held.ListsParts = raw, "photos/raw", true
	m.a.Tasks = append(m.a.Tasks, task)
	m.b.Copies = append(m.b.Copies, held)
	return &m.b.Copies[1]
}

// gainRaw makes raw a part of the live share that is newer than the copy of photos.
func (m *mesh) gainRaw() {
	m.b.Copies[0].ListsParts = true
	m.b.Copies[0].Parts = nil
	m.a.Tasks[0].Parts = []inventory.Part{{Path: "raw", Share: raw}}
}

// addDailyCopy takes nas-b offline and gives nas-c an hour-old copy, whose task runs once a day.
func (m *mesh) addDailyCopy(phase task.Phase) {
	m.b.Online = false
	m.copyToC(nasA).AsOf = now.Add(-time.Hour)
	daily := *m.task
	daily.Target, daily.Phase, daily.Settings.EverySeconds = nasC, phase, 86400
	m.a.Tasks = append(m.a.Tasks, daily)
}

// relayFromSource makes nas-a forward an hour-old snapshot from a second pool of its own to nas-c.
func (m *mesh) relayFromSource() {
	m.b.Online = false
	relayed := m.copyToC(nasA)
	relayed.Snapshot = btrfs.UUID{7}
	relayed.TakenAt = now.Add(-time.Hour)
	relay := *m.task
	relay.Kind = lifecycle.Relay
	relay.Target = nasC
	m.a.Tasks = append(m.a.Tasks, relay)
}

// promoteWithTask fails photos over to nas-b, where a task in the given phase sends it back.
func (m *mesh) promoteWithTask(phase task.Phase) {
	m.task.Phase = task.Retired
	promote(m.copy)
	m.copy.Promotion.Name = "photos"
	m.b.Tasks = []inventory.Task{{
		Kind: lifecycle.Replicate, Phase: phase, Share: inventory.ShareID{Appliance: nasB, Subvolume: m.copy.Promotion.Subvolume},
		ShareName: "photos", PoolName: "tank", Target: nasA,
	}}
}

// want gives photos a policy that asks for a number of copies.
func (m *mesh) want(copies int) { m.a.Goals = []inventory.Goal{{Share: m.task.Share, Wanted: copies}} }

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
		"healthy":                      {func(*mesh) {}, "safe"},
		"failure without a change":     {func(m *mesh) { m.task.Failing = true }, "safe"},
		"change refused":               {func(m *mesh) { m.task.Behind = true }, "late"},
		"change refused, and relayed":  {func(m *mesh) { m.task.Behind = true; m.copyToC(nasB) }, "late"},
		"change refused by a disk":     {func(m *mesh) { m.task.Behind, m.task.Settings.AwaySeconds = true, 3600 }, "late"},
		"change is in another place":   {func(m *mesh) { m.addDailyCopy(task.Active); m.b.Online, m.a.Tasks[0].Behind = true, true }, "safe"},
		"renamed":                      {func(m *mesh) { m.task.ShareName = "other" }, "safe"},
		"disabled":                     {func(m *mesh) { m.task.Phase = task.Disabled; m.age(time.Hour) }, ""},
		"first run":                    {func(m *mesh) { m.b.Copies, m.task.CommittedAt = nil, time.Time{} }, "pending"},
		"first run fails":              {func(m *mesh) { m.b.Copies, m.task.CommittedAt, m.task.Failing = nil, time.Time{}, true }, "no_copy!"},
		"target never reported":        {func(m *mesh) { m.b.Report = inventory.Report{} }, "pending"},
		"report predates commit":       {func(m *mesh) { m.b.Report = inventory.Report{At: now.Add(-time.Hour)} }, "pending"},
		"replica deleted":              {func(m *mesh) { m.b.Copies = nil }, "no_copy!"},
		"replica damaged":              {func(m *mesh) { m.copy.State = inventory.Damaged }, "no_copy!"},
		"unknown state":                {func(m *mesh) { m.copy.State = "future" }, "no_copy!"},
		"replica of another share":     {func(m *mesh) { m.copy.Share = btrfs.UUID{7} }, "pending"},
		"copy on the same disk":        {func(m *mesh) { m.copy.ID.Holder = nasA }, "no_copy!"},
		"one of two is damaged":        {func(m *mesh) { m.copyToC(nasA).State = inventory.Damaged }, "safe"},
		"late":                         {func(m *mesh) { m.age(10 * time.Minute) }, "late"},
		"very late":                    {func(m *mesh) { m.age(time.Hour) }, "late!"},
		"outside its window":           {func(m *mesh) { m.age(time.Hour); m.task.Settings.Window = "02:00-03:00" }, "safe"},
		"rescheduled":                  {func(m *mesh) { m.age(time.Hour); m.task.Settings.EverySeconds = 86400 }, "safe"},
		"holder forgot a check":        {func(m *mesh) { m.age(time.Hour); m.task.AsOf = now }, "safe"},
		"newest snapshot deleted":      {func(m *mesh) { m.age(time.Hour); m.task.AsOf, m.task.Base = now, btrfs.UUID{7} }, "late!"},
		"relay of a stale replica":     {func(m *mesh) { m.copyToC(nasB); m.age(time.Hour) }, "late!"},
		"relay of a fresh replica":     {func(m *mesh) { m.copyToC(nasB); m.b.Online = false }, "safe"},
		"relay by the source":          {(*mesh).relayFromSource, "offline"},
		"holder offline":               {func(m *mesh) { m.b.Online = false }, "offline"},
		"old report":                   {func(m *mesh) { m.copy.ObservedAt = now.Add(-2 * time.Minute) }, "offline"},
		"target removed":               {func(m *mesh) { m.b = inventory.Member{} }, "no_copy!"},
		"nested subvolume":             {func(m *mesh) { m.task.Omits = []string{"raw"} }, "incomplete"},
		"part is missing":              {func(m *mesh) { m.nest(); m.b.Copies = m.b.Copies[:1] }, "incomplete no_copy!"},
		"part is whole":                {func(m *mesh) { m.nest() }, "safe safe"},
		"part is late":                 {func(m *mesh) { m.nest().AsOf = now.Add(-10 * time.Minute) }, "incomplete late"},
		"part is in another pool":      {func(m *mesh) { m.nest().ID.Pool = btrfs.UUID{5} }, "incomplete safe"},
		"part was deleted":             {func(m *mesh) { m.nest(); m.a.Tasks[1].Drift = inventory.Deleted }, "incomplete deleted!"},
		"part is excluded":             {func(m *mesh) { m.requireRaw(); m.a.Skipped = []btrfs.UUID{raw} }, "safe"},
		"part is paused":               {func(m *mesh) { m.requireRaw(); m.a.Paused = []btrfs.UUID{raw} }, "safe"},
		"part has no copy":             {func(m *mesh) { m.requireRaw() }, "incomplete"},
		"part has no copy, offline":    {func(m *mesh) { m.requireRaw(); m.b.Online = false }, "incomplete"},
		"part of a legacy copy":        {func(m *mesh) { m.task.Parts = []inventory.Part{{Path: "raw", Share: raw}} }, "incomplete"},
		"new part is copied beside it": {func(m *mesh) { m.nest(); m.gainRaw() }, "safe safe"},
		"new part is copied elsewhere": {func(m *mesh) { m.nest().ID.Pool = btrfs.UUID{5}; m.gainRaw() }, "incomplete safe"},
		"new part, holder offline":     {func(m *mesh) { m.gainRaw(); m.b.Online = false }, "offline"},
		"part of a part is missing": {func(m *mesh) {
			m.nest().Parts = []inventory.Part{{Share: btrfs.UUID{8}}}
			m.a.Tasks[1].Phase = task.Archived
		}, "incomplete"},
		"part is damaged":          {func(m *mesh) { m.nest().State = inventory.Damaged; m.a.Tasks[1].Phase = task.Archived }, "incomplete"},
		"part contains itself":     {func(m *mesh) { m.requireRaw(); m.copy.Parts[0].Share = photos }, "incomplete"},
		"namesake on another pool": {func(m *mesh) { m.nest().AsOf = now.Add(-10 * time.Minute); m.a.Tasks[1].PoolName = "usb" }, "safe late"},
		"mass change":              {func(m *mesh) { m.copy.Alarms = []model.Alarm{{Kind: model.MassChange}} }, "mass_change"},
		"unsent mass change":       {func(m *mesh) { m.task.Alarms = []model.Alarm{{Kind: model.MassChange}} }, "mass_change"},
		"abandoned branch":         {func(m *mesh) { m.copy.Alarms = []model.Alarm{{Kind: model.AbandonedBranch}} }, "newer_work"},
		"alarm on a late copy":     {func(m *mesh) { m.age(10 * time.Minute); m.copy.Alarms = []model.Alarm{{Kind: model.MassChange}} }, "late"},
		"too few copies":           {func(m *mesh) { m.want(2) }, "too_few_copies"},
		"enough copies":            {func(m *mesh) { m.want(2); m.copyToC(nasA) }, "safe"},
		"second copy is late":      {func(m *mesh) { m.want(2); m.copyToC(nasA).AsOf = now.Add(-time.Hour) }, "too_few_copies"},
		"second copy is local": {func(m *mesh) {
			m.want(2)
			m.copyToC(nasA).ID = inventory.ReplicaID{Source: nasA, Holder: nasA, Pool: btrfs.UUID{5}}
		}, "too_few_copies"},
		"copy on another local disk": {func(m *mesh) { m.copy.ID.Holder, m.copy.ID.Pool = nasA, btrfs.UUID{5} }, "safe"},
		"disk unplugged":             {func(m *mesh) { m.copy.Offline = true }, "offline"},
		"pool not listed":            {func(m *mesh) { m.b.Copies, m.b.Pools = nil, nil }, "pending"},
		"share replaced":             {func(m *mesh) { m.task.Drift = inventory.Replaced }, "deleted!"},
		"share rolled back":          {func(m *mesh) { m.task.Drift = inventory.RolledBack }, "pending"},
		"source unreadable":          {func(m *mesh) { m.task.Drift = inventory.Unreadable }, "source_offline"},
		"source was replaced":        {func(m *mesh) { m.a.Tasks, m.copy.Inherited = nil, true }, "orphaned"},
		"relay of another snapshot":  {func(m *mesh) { m.copyToC(nasB).Snapshot = btrfs.UUID{7}; m.b.Online = false }, "offline"},
		"part has only a goal": {func(m *mesh) {
			m.a.Goals = []inventory.Goal{{Share: inventory.ShareID{Appliance: nasA, Subvolume: raw}, Name: "photos/raw", Wanted: 1}}
		}, "incomplete no_copy!"},
		"another policy has no place": {func(m *mesh) {
			m.want(1)
			m.a.Goals[0].Shortage = "vault usb was removed"
		}, "too_few_copies"},
		"copy of a daily task":          {func(m *mesh) { m.addDailyCopy(task.Active) }, "safe"},
		"copy of a disabled daily task": {func(m *mesh) { m.addDailyCopy(task.Disabled) }, "offline"},
		"promoted, task disabled":       {func(m *mesh) { m.promoteWithTask(task.Disabled) }, ""},
		"promoted, task runs":           {func(m *mesh) { m.promoteWithTask(task.Active) }, "pending"},
		"share deleted":                 {func(m *mesh) { m.task.Drift = inventory.Deleted }, "deleted!"},
		"share displaced":               {func(m *mesh) { m.task.Drift = inventory.Displaced }, "displaced"},
		"source damaged":                {func(m *mesh) { m.copy.SourceDamaged = true }, "source_damaged!"},
		"source lost its task":          {func(m *mesh) { m.a.Tasks = nil; m.age(time.Hour) }, "late!"},
		"source removed":                {func(m *mesh) { m.a = inventory.Member{} }, "orphaned"},
		"orphan with two copies":        {func(m *mesh) { m.a = inventory.Member{}; m.copyToC(nasA) }, "orphaned"},
		"orphan recovered":              {func(m *mesh) { m.a = inventory.Member{}; promote(m.copyToC(nasB)) }, "no_copy!"},
		"promoted after handover":       {func(m *mesh) { m.task.Phase = task.HandedOver; promote(m.copy) }, "no_copy!"},
		"promoted twice":                {func(m *mesh) { m.task.Phase = task.Retired; promote(m.copyToC(nasA)); promote(m.copy) }, "split! split!"},
		"written after failover":        {func(m *mesh) { m.task.Phase, m.task.Drift = task.Retired, inventory.Diverged }, "diverged"},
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
		"healthy":            {func(*mesh) {}, false},
		"replica deleted":    {func(m *mesh) { m.b.Copies = nil }, true},
		"newest deleted":     {func(m *mesh) { m.copy.Snapshot = btrfs.UUID{7} }, true},
		"rolled back":        {func(m *mesh) { m.task.Drift = inventory.RolledBack }, true},
		"pool unavailable":   {func(m *mesh) { m.b.Copies, m.b.Pools = nil, []inventory.Pool{{Name: "tank"}} }, false},
		"still promoted":     {func(m *mesh) { m.task.Phase = task.TargetPromoted; promote(m.copy) }, false},
		"promotion undone":   {func(m *mesh) { m.task.Phase, m.task.CommittedAt = task.TargetPromoted, time.Time{} }, true},
		"promotion reversed": {func(m *mesh) { m.promoteWithTask(task.Active); m.task.Phase = task.TargetPromoted }, true},
		"reversal disabled":  {func(m *mesh) { m.promoteWithTask(task.Disabled); m.task.Phase = task.TargetPromoted }, false},
		"target still off":   {func(m *mesh) { m.task.Failing, m.task.TargetOff = true, true }, false},
		"target on again":    {func(m *mesh) { m.task.Failing, m.task.TargetOff, m.b.ServiceOn = true, true, true }, true},
		"backing off":        {func(m *mesh) { m.b.Copies, m.task.Failing = nil, true }, false},
	}
	for name, c := range cases {
		m := newMesh()
		c.change(m)
		if got := NeedsRun(m.inventory(), *m.task); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestAssess_NamesEveryMissingPart(t *testing.T) {
	m := newMesh()
	inner := m.nest()
	inner.Parts = []inventory.Part{{Path: "held", Share: photos}, {Path: "lost", Share: btrfs.UUID{8}}}
	m.b.Copies[0].Parts = []inventory.Part{{Path: "raw", Share: raw}, {Path: "edits", Share: btrfs.UUID{9}}}
	m.b.Copies = append(m.b.Copies, inventory.Copy{ID: inner.ID, State: inventory.Intact, Share: btrfs.UUID{7}})
	m.b.Copies[1].Parts[0].Share = btrfs.UUID{7}
	if got := Assess(m.inventory(), now)[0].Copies[0].Missing; !slices.Equal(got, []string{"raw/lost", "edits"}) {
		t.Errorf("the missing parts are %q", got)
	}
}

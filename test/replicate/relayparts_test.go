package replicate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func wantRelaying(m *meshtest.Member, want ...string) {
	m.T.Helper()
	tasks, err := m.Tasks(m.Ctx(), control.TasksRequest{Enabled: true})
	m.Check(err)
	var got []string
	for _, t := range tasks {
		got = append(got, strings.TrimSuffix(t.Share, "@nas-a"))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		m.T.Errorf("%s relays %q, want %q", m.Name, got, want)
	}
}

func restoreRelayed(m *meshtest.Member, as string) {
	m.T.Helper()
	_, err := m.TryRestore(control.RestoreShare{Share: "photos@nas-a@nas-b", As: as})
	m.Check(err)
}

//test:full
func TestRelay_FollowsTheParts(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		b.Add("photos@nas-a", c, 60)
		time.Sleep(10 * time.Second)
		restoreRelayed(c, "first")
		c.WantTree("first", "1")

		a.NewShare("photos/new", map[string]string{"one": "added"})
		a.WantSynced()
		time.Sleep(2 * time.Minute)
		restoreRelayed(c, "added")
		c.WantFile("added/new", "one", "added")

		a.Move("photos/new", "photos/moved")
		a.Write("photos/moved", map[string]string{"one": "renamed"})
		a.WantSynced()
		b.WantSynced("photos@nas-a")
		restoreRelayed(c, "renamed")
		c.WantFile("renamed/moved", "one", "renamed")
		a.WantShare("photos", "safe", 2)

		a.DeleteShares("photos/moved")
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{"photos/raw/2026"}})
		a.Cluster.Advance(7 * time.Minute)
		wantRelaying(b, "photos", "photos/raw")
		b.WantCondition("replica.incomplete", false)
		restoreRelayed(c, "smaller")
		c.WantFile("smaller/raw", "version", "/raw1")
	})
}

func TestRelay_PartsFollowCommandsUntilTheOwnerChangesThem(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, _, b, c *meshtest.Member) {
		const part = "photos-raw-2026-nas-a-nas-c"
		relay := b.Add("photos@nas-a", c, 60)
		b.Set(relay, `{"every_seconds":120}`)
		if got := b.Shown(part).EverySeconds; got != 120 {
			f.T.Errorf("the part runs every %d seconds", got)
		}
		meshtest.DisableTask(b, part)
		meshtest.DisableTask(b, relay)
		wantRelaying(b)
		_, err := b.EnableTask(b.Ctx(), control.TaskRequest{Task: relay})
		b.Check(err)
		time.Sleep(2 * time.Minute)
		wantRelaying(b, "photos", "photos/raw")
	})
}

func TestRelay_ScriptMayAddThePartsItself(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, _, b, c *meshtest.Member) {
		b.Add("photos@nas-a", c, 60)
		req := control.AddTask{Share: "photos/raw@nas-a", To: c.Name, Name: "raw", EverySeconds: 600}
		_, err := b.AddTask(b.Ctx(), req)
		b.Check(err)
		b.Add("photos/raw/2026@nas-a", c, 60)
		time.Sleep(2 * time.Minute)
		wantRelaying(b, "photos", "photos/raw", "photos/raw/2026")
		if got := b.Shown("raw"); got.Name != "raw" || got.EverySeconds != 600 {
			f.T.Errorf("task %s runs every %d seconds", got.Name, got.EverySeconds)
		}
		restoreRelayed(c, "copy")
		c.WantTree("copy", "1")
		_, err = b.AddTask(b.Ctx(), req)
		meshtest.WantCode(f.T, err, problem.CodeTaskExists)
	})
}

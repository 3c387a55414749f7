package failover

import (
	"errors"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

func TestFailover_FetchesTheLatestChanges(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("photos", map[string]string{"one": "latest"})
		a.Write("photos/raw", map[string]string{"two": "latest"})
		before := b.NewestName(a, "photos")
		b.Check(b.Failover(b.Ctx(), control.TakeOver{All: true, From: a.Name, DryRun: true}, meshtest.LastOf(new(control.ShareOperation))))
		time.Sleep(5 * time.Second)
		if b.NewestName(a, "photos") != before {
			t.Error("the dry run has started a run")
		}
		b.Succeeds(b.TryFailover(a))
		b.WantFile("photos", "one", "latest")
		b.WantFile("photos/raw", "two", "latest")
	})
}

func TestFailover_DoesNotWaitForAnOfflineSource(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Crash()
		time.Sleep(time.Minute)
		started := time.Now()
		b.Succeeds(b.TryFailover(a))
		if took := time.Since(started); took > time.Second {
			t.Errorf("the failover took %s", took)
		}
	})
}

func TestFailover_GoesOnWithoutItsLastRun(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.SwitchService(false)
		a.Write("photos", map[string]string{"one": "latest"})
		said := meshtest.WarningsOf(b.Succeeds(b.TryFailover(a)))
		b.WantFile("photos", "one", "good")
		if !strings.Contains(said, "has not sent all of its latest changes") {
			t.Errorf("the warnings are %q", said)
		}
	})
}

func TestLastRun_StartsOnlyActiveTasksToTheRequester(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.Write("photos", map[string]string{"new": "1"})
		before := b.NewestName(a, "photos")
		wantRefusal := func(from *meshtest.Member, task string) {
			t.Helper()
			body, err := wire.BodyOf(wire.LastRun{Tasks: []string{task}})
			a.Check(err)
			_, err = a.Answer(a.Ctx(), from.Me, wire.Query{Kind: wire.QueryLastRun, Body: body})
			time.Sleep(time.Second)
			if !errors.Is(err, &wire.Refusal{Code: wire.NotGranted}) || b.NewestName(a, "photos") != before {
				t.Errorf("%s has asked for a run of %s: %v", from.Name, task, err)
			}
		}
		wantRefusal(c, "photos-nas-b")
		wantRefusal(b, "unknown")
		meshtest.DisableTask(a, "photos-nas-b")
		wantRefusal(b, "photos-nas-b")
	})
}

package webui

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestWebFailback_NamesUnsentWorkWithoutAGrant(t *testing.T) {
	meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("photos", map[string]string{"unsent": "work", "more": "work"})
		a.Write("photos/raw", map[string]string{"unsent": "work"})
		a.Crash()
		b.Succeeds(b.TryFailover(a))
		a.Start()
		f.Advance(10 * time.Minute)
		b.HandOverAll(a)
		pageAt(a.Browse(), "/?do=failback&from=nas-b").want("photos had changes in 2 files that never reached nas-b",
			"photos/raw had changes in 1 file", "!docs had changes", "in a restore point that is pinned")
	})
}

func TestWebTimeline_GoesOnBeforeAFailover(t *testing.T) {
	meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		for _, content := range []string{"second", "third"} {
			f.Advance(2 * time.Minute)
			a.Write("docs", map[string]string{"letter": content})
			a.WantSynced()
		}
		before, err := b.Snapshots(b.Ctx(), control.ListSnapshots{Share: "docs@nas-a"})
		b.Check(err)
		if len(before) < 3 {
			f.T.Fatalf("nas-b has %+v", before)
		}
		a.Crash()
		f.Advance(2 * time.Minute)
		b.Succeeds(b.TryFailover(a))
		user := b.Browse()
		for _, snap := range before {
			user.WantText("/snapshots?share=tank:docs", `id="snapshot-`+snap.Name)
			pageAt(user, "/shares/tank:docs?at="+snap.Name).want("letter", "!No restore point of that time")
		}
	})
}

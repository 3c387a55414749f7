package mesh_test

import (
	"context"
	"crypto/rand"
	"runtime"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

// forgeRecords returns invalid records: random bytes, and valid records with one bit flipped.
func forgeRecords(sound [][]byte) [][]byte {
	var list [][]byte
	for i := range 3000 {
		raw := make([]byte, 1024)
		_, _ = rand.Read(raw) // never fails
		if i%2 == 0 {
			raw = append([]byte(nil), sound[i%len(sound)]...)
			raw[i%len(raw)] ^= 0x10
		}
		list = append(list, raw)
	}
	return list
}

//test:full
func TestHostileMember_ChangesNothingAndIsLogged(t *testing.T) {
	meshtest.WithSerialCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, evil := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, evil)
		time.Sleep(10 * time.Second)
		digest, records := a.Members.Digest(), a.Members.All()
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		e := evil.ReplaceWithHostilePeer()
		e.Records = forgeRecords(records)
		ctx, cancel := context.WithTimeout(a.Ctx(), 30*time.Second)
		defer cancel()
		_ = e.SyncRecords(ctx, a.Identity.ID()) // the effect is checked below
		for range 2000 {
			noise := make([]byte, 1200)
			_, _ = rand.Read(noise) // never fails
			e.SendPacket(a.Identity.ID(), noise)
			time.Sleep(time.Millisecond)
		}
		_, _, err := e.Offer(ctx, a.Identity.ID(), wire.Offer{
			Task: "t", Run: 1, Share: "photos", Pool: "tank", ShareUUID: btrfs.UUID{2},
		})
		if !runs.Refused(err, wire.NotGranted) {
			t.Errorf("an offer without a grant ends with %v", err)
		}
		_, err = e.Query(ctx, a.Identity.ID(), wire.Query{
			Kind: wire.QueryStatus, Body: []byte(`{"section":"secrets","from":-1}`),
		})
		if !runs.Refused(err, wire.UnknownQuery) {
			t.Errorf("query for an unknown section: %v", err)
		}
		wantUnaffected(a, b, digest)
		runtime.GC()
		runtime.ReadMemStats(&after)
		if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 24<<20 {
			t.Errorf("%d MiB more memory", grown>>20)
		}
		if !strings.Contains(a.Log.String(), "membership records refused") ||
			!strings.Contains(a.Log.String(), evil.Identity.ID().Short()) {
			t.Error("the log does not identify the hostile member")
		}
		f.WantConsistent()
	})
}

// wantUnaffected checks that m's membership is unchanged, that it sees b online and that it has no replicas.
func wantUnaffected(m *meshtest.Member, b *meshtest.Member, digest [32]byte) {
	m.T.Helper()
	if m.Members.Digest() != digest {
		m.T.Error("the records changed")
	}
	if !m.Peers.Get(b.Identity.ID()).Online {
		m.T.Errorf("%s is reported offline", b.Name)
	}
	m.View(func(tx *state.Tx) error {
		replicas, err := tx.Replicas()
		if len(replicas) != 0 {
			m.T.Errorf("replicas: %+v", replicas)
		}
		return err
	})
	pools, err := m.API.Pools(m.Ctx(), control.Where{All: true})
	if err != nil || len(pools) > 2+places.MaxPages { // an endless list is truncated
		m.T.Errorf("%d pools listed, %v", len(pools), err)
	}
}

func TestReceive_ExistingSnapshotIsReportedCommitted(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "1"})
		a.Add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		there := b.Committed(a, "photos")[0]
		e := a.ReplaceWithHostilePeer()
		out, _, err := e.Offer(b.Ctx(), b.Identity.ID(), wire.Offer{
			Task: "photos-nas-b", Run: 7, Share: "photos", ShareUUID: btrfs.UUID{2}, Pool: "tank",
		})
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		if err := out.Begin(b.Ctx(), wire.Begin{
			Snapshot: there.Snapshot, Taken: there.Taken, EstimateBytes: 1, StreamVersion: 1,
		}); err != nil {
			t.Fatal(err)
		}
		if _, err := out.Write([]byte("it does not matter what")); err != nil {
			t.Error(err)
		}
		if done, err := out.End(b.Ctx()); err != nil || done.Snapshot != there.Snapshot {
			t.Errorf("the answer is %+v, %v", done, err)
		}
		if got := b.Committed(a, "photos"); len(got) != 1 || b.Run(state.Receive, "photos-nas-b", 7).State != state.Done {
			t.Errorf("%d snapshots, run %+v", len(got), b.Run(state.Receive, "photos-nas-b", 7))
		}
	})
}

func TestRun_WaitsWhenTargetIsBusyAtBegin(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "1"})
		a.SwitchService(false)
		task := a.Add("photos", b, 60)
		b.ReplaceWithHostilePeer().OnReceive = func(ctx context.Context, in *stream.Inbound) {
			if err := in.Have(ctx, wire.Have{StreamVersion: 1}); err != nil {
				return
			}
			if _, err := in.Begin(ctx); err == nil {
				_ = in.Refuse(ctx, wire.Refusal{Code: wire.Busy, Text: "not now"}) // the source may be gone
			}
		}
		a.SwitchService(true)
		time.Sleep(20 * time.Second)
		a.WantHistory(task)
		a.WantState(task, control.StateWaiting, "nas-b: not now")
	})
}

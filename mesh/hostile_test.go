package mesh

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/holder"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// hostilePeer is an endpoint that has a member's key and sends arbitrary records and answers.
type hostilePeer struct {
	*stream.Endpoint
	records [][]byte
	receive func(context.Context, *stream.Inbound) // nil closes the session
}

func (t *hostilePeer) Digest() [32]byte { return [32]byte{0xee} }

func (t *hostilePeer) All() [][]byte { return t.records }

func (t *hostilePeer) Merge(context.Context, certs.ID, [][]byte) error { return nil }

func (t *hostilePeer) Answer(context.Context, certs.ID, wire.Query) (wire.Answer, error) {
	return wire.Answer{Body: []byte(`{"items":[{"pool":"x"}],"more":true}`)}, nil
}

func (t *hostilePeer) Receive(ctx context.Context, in *stream.Inbound) {
	if t.receive != nil {
		t.receive(ctx, in)
	}
}

func (t *hostilePeer) Redeem(context.Context, wire.JoinRequest) (wire.JoinAnswer, error) {
	return wire.JoinAnswer{}, errors.New("no")
}

func (t *hostilePeer) Confirm(context.Context, certs.ID, []byte) error { return nil }

// TellDigests sends random digests until send fails.
func (t *hostilePeer) TellDigests(_ context.Context, _ certs.ID, _ wire.DigestQuery, send func(wire.Digests) error) error {
	for {
		d := wire.Digest{Name: make([]byte, 100), Sums: make([]uint64, 16)}
		_, _ = rand.Read(d.Name) // never fails
		if err := send(wire.Digests{All: []wire.Digest{d, d}}); err != nil {
			return err
		}
	}
}

func (t *hostilePeer) Packet(certs.ID, netip.AddrPort, []byte) {}

func (t *hostilePeer) Gossip(_ context.Context, _ certs.ID, conn net.Conn) {
	_, _ = io.Copy(conn, randomReader{}) // until the peer closes the connection
}

// randomReader is an endless reader of random bytes.
type randomReader struct{}

func (randomReader) Read(p []byte) (int, error) { return rand.Read(p) }

// replaceWithHostilePeer stops m and starts a hostile endpoint with its key and address.
func (m *member) replaceWithHostilePeer() *hostilePeer {
	m.t.Helper()
	known := m.members.Snapshot()
	m.halt()
	m.cluster.silence(m, false)
	t := &hostilePeer{}
	var err error
	t.Endpoint, err = stream.Listen(stream.Config{
		Identity: m.identity, Conn: m.conn, Name: func() string { return m.name }, Version: "test", Handler: t, Records: t,
		Member: known.Has, Pairing: func() bool { return false }, Log: slog.New(slog.DiscardHandler),
		Addresses: func(id certs.ID) []string {
			for _, other := range m.cluster.nodes {
				if other.identity.ID() == id {
					return []string{other.address()}
				}
			}
			return nil
		},
	})
	if err != nil {
		m.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- t.Run(ctx) }()
	m.stop, m.ended = stop, ended
	return t
}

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

func TestHostileMember_ChangesNothingAndIsLogged(t *testing.T) {
	withSerialCluster(t, 3, func(f *cluster) {
		a, b, evil := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(a, evil)
		time.Sleep(10 * time.Second)
		digest, records := a.members.Digest(), a.members.All()
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		e := evil.replaceWithHostilePeer()
		e.records = forgeRecords(records)
		ctx, cancel := context.WithTimeout(a.ctx(), 30*time.Second)
		defer cancel()
		_ = e.SyncRecords(ctx, a.identity.ID()) // the effect is checked below
		for range 2000 {
			noise := make([]byte, 1200)
			_, _ = rand.Read(noise) // never fails
			e.SendPacket(a.identity.ID(), noise)
			time.Sleep(time.Millisecond)
		}
		_, _, err := e.Offer(ctx, a.identity.ID(), wire.Offer{
			Task: "t", Run: 1, Share: "photos", Pool: "tank", ShareUUID: btrfs.UUID{2},
		})
		if !runs.Refused(err, wire.NotGranted) {
			t.Errorf("an offer without a grant ends with %v", err)
		}
		_, err = e.Query(ctx, a.identity.ID(), wire.Query{
			Kind: wire.QueryStatus, Body: []byte(`{"section":"secrets","from":-1}`),
		})
		if !runs.Refused(err, wire.UnknownQuery) {
			t.Errorf("query for an unknown section: %v", err)
		}
		a.wantUnaffected(b, digest)
		runtime.GC()
		runtime.ReadMemStats(&after)
		if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 24<<20 {
			t.Errorf("%d MiB more memory", grown>>20)
		}
		if !strings.Contains(a.log.String(), "membership records refused") ||
			!strings.Contains(a.log.String(), evil.identity.ID().Short()) {
			t.Error("the log does not identify the hostile member")
		}
		f.wantConsistent()
	})
}

// wantUnaffected checks that m's membership is unchanged, that it sees b online and that it has no replicas.
func (m *member) wantUnaffected(b *member, digest [32]byte) {
	m.t.Helper()
	if m.members.Digest() != digest {
		m.t.Error("the records changed")
	}
	if !m.peers.Get(b.identity.ID()).Online {
		m.t.Errorf("%s is reported offline", b.name)
	}
	m.view(func(tx *state.Tx) error {
		replicas, err := tx.Replicas()
		if len(replicas) != 0 {
			m.t.Errorf("replicas: %+v", replicas)
		}
		return err
	})
	pools, err := m.API.Pools(m.ctx(), control.Where{All: true})
	if err != nil || len(pools) > 2+holder.MaxPages { // an endless list is truncated
		m.t.Errorf("%d pools listed, %v", len(pools), err)
	}
}

func TestReceive_ExistingSnapshotIsReportedCommitted(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"one": "1"})
		a.add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		there := b.committed(a, "photos")[0]
		e := a.replaceWithHostilePeer()
		out, _, err := e.Offer(b.ctx(), b.identity.ID(), wire.Offer{
			Task: "photos-nas-b", Run: 7, Share: "photos", ShareUUID: btrfs.UUID{2}, Pool: "tank",
		})
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		if err := out.Begin(b.ctx(), wire.Begin{
			Snapshot: there.Snapshot, Taken: there.Taken, EstimateBytes: 1, StreamVersion: 1,
		}); err != nil {
			t.Fatal(err)
		}
		if _, err := out.Write([]byte("it does not matter what")); err != nil {
			t.Error(err)
		}
		if done, err := out.End(b.ctx()); err != nil || done.Snapshot != there.Snapshot {
			t.Errorf("the answer is %+v, %v", done, err)
		}
		if got := b.committed(a, "photos"); len(got) != 1 || b.run(state.Receive, "photos-nas-b", 7).State != state.Done {
			t.Errorf("%d snapshots, run %+v", len(got), b.run(state.Receive, "photos-nas-b", 7))
		}
	})
}

func TestRun_WaitsWhenTargetIsBusyAtBegin(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"one": "1"})
		a.switchService(false)
		task := a.add("photos", b, 60)
		b.replaceWithHostilePeer().receive = func(ctx context.Context, in *stream.Inbound) {
			if err := in.Have(ctx, wire.Have{StreamVersion: 1}); err != nil {
				return
			}
			if _, err := in.Begin(ctx); err == nil {
				_ = in.Refuse(ctx, wire.Refusal{Code: wire.Busy, Text: "not now"}) // the source may be gone
			}
		}
		a.switchService(true)
		time.Sleep(20 * time.Second)
		a.wantHistory(task)
		a.wantState(task, control.StateWaiting, "nas-b: not now")
	})
}

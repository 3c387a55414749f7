package state

import (
	"encoding/hex"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
	"btrmesh/certs"
)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 123456789, time.UTC)

func id(b byte) certs.ID     { return certs.ID{0: b, 31: 0xee} }
func uuid(b byte) btrfs.UUID { return btrfs.UUID{0: b, 15: 0xdd} }

// Each kind with every field set.
func anAppliance() Appliance {
	return Appliance{ID: id(1), Name: "nas-a", ServiceOff: true, Created: noon}
}

func aPeer() Peer {
	return Peer{
		ID: id(2), Name: "nas-b", Paired: noon, Version: "0.1.0", LastSeen: noon.Add(time.Hour), LastAddress: "192.168.1.11:7945",
	}
}

func aGrant() Grant {
	return Grant{
		Peer: id(2), Pool: uuid(3), PoolName: "tank", QuotaBytes: 2 << 40, Shares: []string{"photos", "home/ann"},
		MinKeep: 30 * 24 * time.Hour, Given: noon,
	}
}

func aTask() Task {
	return Task{
		Name: "photos-nas-b", Share: "photos", ShareUUID: uuid(4), Pool: uuid(3), PoolName: "tank", Target: id(2),
		TargetPool: "vault", Enabled: true, Changed: noon,
		EverySeconds: 300, KeepSource: 2, KeepTarget: "last=24,daily=7",
		Created: noon,
		NextRun: 413, FreshAt: noon, LastCommitted: "20261123T120000Z", Base: uuid(5), Failures: 3,
		NextTry: noon.Add(time.Minute), RunRequested: noon.Add(time.Second), FullRequested: true,
	}
}

func aRun(side Side) Run {
	return Run{
		Task: "photos-nas-b", Number: 412, Share: "photos", Pool: "tank",
		Snapshot: "20261123T120000Z", Started: noon, Ended: noon.Add(time.Minute), EstimateBytes: 1, StreamBytes: 2,
		AppliedBytes: 3, DataBytes: 4, MetaOutBytes: 5, MetaInBytes: 6,
		Side:         side,
		Peer:         id(2),
		Kind:         Incremental,
		State:        Failed,
		SnapshotUUID: uuid(6),
		Parent:       uuid(5),
		Code:         "peer_unreachable",
		Args:         map[string]string{"appliance": "nas-b"},
	}
}

func aReplica() Replica {
	return Replica{
		Source: id(2), Share: "photos", Pool: uuid(3), PoolName: "tank", Task: "photos-nas-a", EverySeconds: 300,
		Path: "/mnt2/tank/.btrmesh/replicas/nas-b/photos", FreshAt: noon, LastReceived: noon, LastRun: 412,
		Snapshot: uuid(6), StreamBytesTotal: 1 << 40,
	}
}

func anInvite() Invite {
	return Invite{
		ID: [5]byte{1, 2, 3, 4, 5}, Number: 1, Key: certs.ProofKey{0: 0x5e, 31: 0xc7}, Created: noon,
		Expires: noon.Add(15 * time.Minute), TriesLeft: 5, Grant: aGrant(), UsedBy: id(2), UsedAt: noon,
		UsedFrom: "192.168.1.11:50000", Admission: []byte("signed"),
	}
}

// kind ties the methods of one kind together; delete is nil where there is none.
type kind struct {
	name   string
	key    []byte
	put    func(*Tx) error
	get    func(*Tx) (got, want any, ok bool, err error)
	list   func(*Tx) (int, error)
	delete func(*Tx) error
}

// of erases the types of a kind's methods.
func of[T any](want T, get func(*Tx) (T, bool, error)) func(*Tx) (any, any, bool, error) {
	return func(tx *Tx) (any, any, bool, error) {
		got, ok, err := get(tx)
		return got, want, ok, err
	}
}

func counted[T any](list func(*Tx) ([]T, error)) func(*Tx) (int, error) {
	return func(tx *Tx) (int, error) {
		all, err := list(tx)
		return len(all), err
	}
}

func runs(tx *Tx) ([]Run, error) { return tx.Runs(RunFilter{}) }

func kinds() []kind {
	run := func(side Side) kind {
		r := aRun(side)
		return kind{
			name: "run " + side.String(), key: r.key(), put: func(tx *Tx) error { return tx.PutRun(r) },
			get:  of(r, func(tx *Tx) (Run, bool, error) { return tx.Run(side, r.Peer, r.Task, r.Number) }),
			list: counted(runs),
		}
	}
	a, p, g, task, rep, inv := anAppliance(), aPeer(), aGrant(), aTask(), aReplica(), anInvite()
	rec := Record{Hash: [32]byte{7}, Raw: []byte("signed")}
	ruling := Ruling{About: [32]byte{8}, Ruling: certs.Approved, At: noon}
	return []kind{
		{
			"appliance", keyOf(kindAppliance), func(tx *Tx) error { return tx.PutAppliance(a) },
			of(a, func(tx *Tx) (Appliance, bool, error) { return get[Appliance](tx, keyOf(kindAppliance)) }), nil, nil,
		},
		{
			"peer", keyOf(kindPeer, p.ID[:]), func(tx *Tx) error { return tx.PutPeer(p) },
			of(p, func(tx *Tx) (Peer, bool, error) { return tx.Peer(p.ID) }),
			counted((*Tx).Peers), nil,
		},
		{
			"grant", keyOf(kindGrant, g.Peer[:], g.Pool[:]), func(tx *Tx) error { return tx.PutGrant(g) },
			of(g, func(tx *Tx) (Grant, bool, error) { return tx.Grant(g.Peer, g.Pool) }),
			counted((*Tx).Grants), func(tx *Tx) error { return tx.DeleteGrant(g.Peer, g.Pool) },
		},
		{
			"task", keyOf(kindTask, []byte(task.Name)), func(tx *Tx) error { return tx.PutTask(task) },
			of(task, func(tx *Tx) (Task, bool, error) { return tx.Task(task.Name) }), counted((*Tx).Tasks), nil,
		},
		run(Send), run(Receive),
		{
			"replica", keyOf(kindReplica, rep.Source[:], rep.Pool[:], []byte(rep.Share)), func(tx *Tx) error { return tx.PutReplica(rep) },
			of(rep, func(tx *Tx) (Replica, bool, error) { return tx.Replica(rep.Source, rep.Pool, rep.Share) }),
			counted((*Tx).Replicas), nil,
		},
		{
			"invite", keyOf(kindInvite, inv.ID[:]), func(tx *Tx) error { return tx.PutInvite(inv) },
			of(inv, func(tx *Tx) (Invite, bool, error) { return tx.Invite(inv.ID) }), counted((*Tx).Invites),
			func(tx *Tx) error { return tx.DeleteInvite(inv.ID) },
		},
		{
			"record", keyOf(kindRecord, rec.Hash[:]), func(tx *Tx) error { return tx.PutRecord(rec) },
			of(rec, func(tx *Tx) (Record, bool, error) { return get[Record](tx, keyOf(kindRecord, rec.Hash[:])) }),
			counted((*Tx).Records), func(tx *Tx) error { return tx.DeleteRecord(rec.Hash) },
		},
		{
			"ruling", keyOf(kindRuling, ruling.About[:]), func(tx *Tx) error { return tx.PutRuling(ruling) },
			of(ruling, func(tx *Tx) (Ruling, bool, error) { return get[Ruling](tx, keyOf(kindRuling, ruling.About[:])) }),
			counted((*Tx).Rulings), func(tx *Tx) error { return tx.DeleteRuling(ruling.About) },
		},
	}
}

func TestTx_RoundTrip(t *testing.T) {
	for _, k := range kinds() {
		t.Run(k.name, func(t *testing.T) {
			s := memory(t)
			want := func(present bool) func(*Tx) error {
				return func(tx *Tx) error {
					got, full, ok, err := k.get(tx)
					if ok != present || err != nil {
						t.Errorf("there: %v, want %v; %v", ok, present, err)
					}
					if diff := cmp.Diff(full, got); present && diff != "" {
						t.Error(diff)
					}
					if k.list == nil {
						return nil
					}
					if n, err := k.list(tx); (n == 1) != present || err != nil {
						t.Errorf("%d listed, %v", n, err)
					}
					return nil
				}
			}
			_ = s.View(want(false))
			update(t, s, k.put)
			_ = s.View(want(true))
			if k.delete != nil {
				update(t, s, k.delete)
				update(t, s, k.delete)
				_ = s.View(want(false))
			}
		})
	}
}

// The encoding must stay compatible with existing stores.
func TestCodec_EncodesGolden(t *testing.T) {
	var got strings.Builder
	for _, k := range kinds() {
		s := memory(t)
		update(t, s, k.put)
		_ = s.View(func(tx *Tx) error {
			item, err := tx.txn.Get(k.key)
			if err != nil {
				t.Fatal(err)
			}
			value, err := item.ValueCopy(nil)
			fmt.Fprintf(&got, "%s\nkey   %x\nvalue %x\n\n", k.name, k.key, value)
			return err
		})
	}
	want, err := os.ReadFile("testdata/golden.hex")
	if err != nil || got.String() != string(want) {
		t.Errorf("%v; golden.hex would be:\n%s", err, got.String())
	}
}

// Values written by earlier versions must still decode.
func TestCodec_DecodesGolden(t *testing.T) {
	golden, err := os.ReadFile("testdata/golden.hex")
	if err != nil {
		t.Fatal(err)
	}
	s := memory(t)
	for block := range strings.SplitSeq(strings.TrimSpace(string(golden)), "\n\n") {
		lines := strings.Split(block, "\n")
		set(t, s, unhex(t, lines[1]), unhex(t, lines[2]))
	}
	for _, k := range kinds() {
		_ = s.View(func(tx *Tx) error {
			got, want, ok, err := k.get(tx)
			if !ok || err != nil {
				t.Errorf("%s: %v, %v", k.name, ok, err)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s: %s", k.name, diff)
			}
			return nil
		})
	}
}

func unhex(t *testing.T, line string) []byte {
	t.Helper()
	fields := strings.Fields(line)
	b, err := hex.DecodeString(fields[len(fields)-1])
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestCodec_ZeroFields(t *testing.T) {
	s := memory(t)
	want := Task{Name: "a"}
	update(t, s, func(tx *Tx) error { return tx.PutTask(want) })
	_ = s.View(func(tx *Tx) error {
		got, _, err := tx.Task("a")
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Error(diff, err)
		}
		return nil
	})
}

package retention

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/plan"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// snap is a snapshot whose UUID and age are n.
func snap(n byte) plan.Snapshot {
	return plan.Snapshot{UUID: btrfs.UUID{n}, CTransID: uint64(n), Taken: time.Unix(int64(n), 0), ReadOnly: true}
}

func snaps(numbers ...byte) []plan.Snapshot {
	var list []plan.Snapshot
	for _, n := range numbers {
		list = append(list, snap(n))
	}
	return list
}

func TestOnSource_KeepsCommonAndNeededSnapshots(t *testing.T) {
	for name, c := range map[string]struct {
		keep        int
		here, there []plan.Snapshot
		pins        []byte
		want        []byte
	}{
		"the newest in common":              {1, snaps(1, 2, 3), snaps(1, 2, 3), nil, []byte{3}},
		"as many as asked for":              {2, snaps(1, 2, 3), snaps(1, 2, 3), nil, []byte{2, 3}},
		"nothing asked for keeps one":       {0, snaps(1, 2, 3), snaps(1, 2, 3), nil, []byte{3}},
		"never sent goes":                   {2, snaps(1, 2, 3, 4), snaps(1, 3), nil, []byte{1, 3}},
		"newer but never sent goes":         {1, snaps(1, 2), snaps(1), nil, []byte{1}},
		"pinned stays":                      {1, snaps(1, 2, 3), snaps(2, 3), []byte{1}, []byte{1, 3}},
		"pinned by an open run, never sent": {1, snaps(1, 2, 3), snaps(2), []byte{3}, []byte{2, 3}},
		"the target has more":               {1, snaps(3), snaps(1, 2, 3), nil, []byte{3}},
		"the target has none":               {5, snaps(1, 2), nil, nil, nil},
		"nothing here":                      {1, nil, snaps(1), nil, nil},
	} {
		var d plan.Decision
		copy(d.Snapshot[:], c.pins)
		record := state.Task{ShareUUID: share}
		record.KeepSource = int64(c.keep)
		gone := expired(record, onDisk(c.here), c.there, d, time.Unix(100, 0))
		var got []byte
		for _, s := range c.here {
			if !slices.ContainsFunc(gone, func(g btrfs.Snapshot) bool { return g.UUID == s.UUID }) {
				got = append(got, s.UUID[0])
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v stay, want %v", name, got, c.want)
		}
	}
}

func onDisk(list []plan.Snapshot) (local []btrfs.Snapshot) {
	for _, s := range list {
		local = append(local, btrfs.Snapshot{
			UUID: s.UUID, Origin: s.UUID, ShareUUID: share, CTransID: s.CTransID,
			Time: s.Taken, ReadOnly: true,
		})
	}
	return local
}

var share = btrfs.UUID{0xaa}

func TestOnSource_KeepsLastCopyOfReplacedShare(t *testing.T) {
	got := expired(state.Task{ShareUUID: btrfs.UUID{0xbb}}, onDisk(snaps(1, 2)), nil, plan.Decision{}, time.Unix(100, 0))
	if len(got) != 1 || got[0].UUID[0] != 1 {
		t.Errorf("expired %+v, want only the older snapshot", got)
	}
}

func TestOnSource_TruncatedList(t *testing.T) {
	const sent = wire.MaxHeld + 50
	var local []btrfs.Snapshot
	var listed []plan.Snapshot
	for n := uint64(1); n <= sent+1; n++ { // the last one was never sent
		id := btrfs.UUID{byte(n), byte(n >> 8)}
		s := btrfs.Snapshot{UUID: id, Origin: id, ShareUUID: share, CTransID: n, OTransID: n, ReadOnly: true}
		local = append(local, s)
		if n > sent-wire.MaxHeld && n <= sent {
			listed = append(listed, Planned(s))
		}
	}
	for keep, want := range map[int64][]uint64{1000: {sent + 1}, sent - 2: {1, 2, sent + 1}} {
		record := state.Task{ShareUUID: share}
		record.KeepSource = keep
		var got []uint64
		for _, s := range expired(record, local, listed, plan.Decision{}, time.Unix(100, 0)) {
			got = append(got, s.OTransID)
		}
		if !slices.Equal(got, want) {
			t.Errorf("keeping %d expires %v, want %v", keep, got, want)
		}
	}
}

// expired returns the snapshots that OnSource has no reason to keep.
func expired(t state.Task, local []btrfs.Snapshot, remote []plan.Snapshot, d plan.Decision, now time.Time) (list []btrfs.Snapshot) {
	for i, reasons := range OnSource(Source{Task: t, Local: local, Remote: remote, Decision: d}, now) {
		if len(reasons) == 0 {
			list = append(list, local[i])
		}
	}
	return list
}

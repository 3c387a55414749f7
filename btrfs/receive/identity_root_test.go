//go:build root

package receive_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

// If a share was created by btrfs receive and then made writable, all its read-only snapshots
// have the same received UUID. Here two shares also have that UUID in common.
func TestReceive_ShareWithReceivedUUID(t *testing.T) {
	if !btrfstest.InPIDNamespace(t) {
		return
	}
	a := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	dir, err := os.Open(a.source.Path())
	must(t, err)
	defer func() { must(t, dir.Close()) }()
	must(t, btrfs.CreateSubvolume(dir, "other"))
	b := a.as("OTHERAAAAAAAA")
	b.share, err = a.source.Share(t.Context(), "other")
	must(t, err)
	var parents [2]btrfs.Snapshot
	for i := range 3 {
		for j, s := range []*site{a, b} {
			at := filepath.Join(s.source.Path(), s.share.Name)
			if i == 0 {
				top, err := os.Open(at)
				must(t, err)
				_, err = btrfs.SetReceived(top, btrfs.UUID{1, 2, 3}, 77, s.now)
				must(t, err)
				must(t, top.Close())
			}
			must(t, os.WriteFile(filepath.Join(at, fmt.Sprint("file ", i)), fmt.Append(nil, s.share.Name, i), 0o644))
			if i == 2 { // as during a handover
				must(t, s.source.Freeze(t.Context(), s.share))
			}
			snap := s.snapshot(t)
			if !snap.ReadOnly || snap.Origin != snap.UUID {
				t.Errorf("the snapshot is %+v", snap)
			}
			wantSame(t, s.at(snap), s.data(t, s.receive(t, formatV2, snap, parents[j])))
			parents[j] = snap
		}
	}
}

// Old file systems can contain invalid birth times.
func TestReceive_InvalidBirthTime(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	must(t, btrfstest.Mutate(s.dir(), 7, 50))
	snap := s.snapshot(t)
	rd := sendstream.NewReader(bytes.NewReader(s.send(t, formatV2, snap, btrfs.Snapshot{})), sendstream.Limits{})
	e := sendstream.NewEncoder(2)
	for c := (sendstream.Command{}); c.Type != sendstream.CmdEnd; {
		must(t, rd.Next(&c))
		if c.Type == sendstream.CmdUtimes {
			c.OTime = sendstream.Time{Sec: 5006491383123099853, Nsec: 2870814379}
		}
		must(t, e.Append(&c))
	}
	wantSame(t, s.at(snap), s.data(t, s.receiveStream(t, s.spec(snap, btrfs.Snapshot{}), e.Bytes())))
}

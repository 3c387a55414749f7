package btrfstest

import (
	"bytes"
	"io/fs"
	"path/filepath"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// sendBack replicates a snapshot in the reverse direction, from b.to to b.from.
func (b *fixture) sendBack(
	share btrfs.Share, snap btrfs.Snapshot, parent btrfs.Snapshot, own ...btrfs.Snapshot,
) receive.Received {
	b.Helper()
	var stream bytes.Buffer
	_, err := Send(b.Context(), b.to, &stream, btrfs.SendRequest{Snapshot: snap.UUID, Parent: parent.UUID})
	b.noError("send", err)
	spec := b.spec(share, snap, parent.Origin)
	spec.Source, spec.SourceName, spec.Own = "OTHERBBBBBBBBBBBBBBBBBBBB", "cellar", own
	got, err := b.from.Receive(b.Context(), spec, &stream)
	b.noError("receive", err)
	return got
}

// relay takes a source snapshot of a received one, so that a task can forward it.
func (b *fixture) relay(got receive.Received) btrfs.Snapshot {
	b.Helper()
	snap, err := b.to.Snapshot(b.Context(),
		btrfs.Share{Name: "replica", ID: got.ID, UUID: got.UUID, Received: true}, suiteTask, got.Taken)
	b.noError("hold received snapshot", err)
	return snap
}

func cascadedSend(b *fixture) {
	share := b.share("photos")
	first, got := b.replicate(share, btrfs.UUID{})
	relayed := b.relay(got)
	b.sendBack(share, relayed, btrfs.Snapshot{})
	b.write("photos", "new", "x")
	second, got := b.replicate(share, first.UUID)
	b.noError("delete the base that is held",
		b.to.Delete(b.Context(), b.find("photos", 2), b.find("photos", 2).Snapshots[0]))
	next := b.relay(got)
	if next.Origin != second.UUID || next.UUID == next.Origin || !next.Time.Equal(second.Time) {
		b.Errorf("relayed snapshot %+v does not match %+v", next, second)
	}
	there := b.sendBack(share, next, relayed)
	if there.Snapshot != second.UUID || there.Parent != first.UUID {
		b.Errorf("forwarded snapshot has sidecar %+v", there.Sidecar)
	}
	replica, _, err := b.from.Find(b.Context(), there.Source, share.Name)
	b.noError("find", err)
	files, err := b.from.Files(filepath.Join(replica.Path, there.Dir, "data"))
	b.noError("read", err)
	if files["new"] != "x" || files["dir/first"] != "content of photos" {
		b.Errorf("forwarded snapshot has files %q", files)
	}
}

func restored(b *fixture) {
	share := b.share("photos")
	_, got := b.replicate(share, btrfs.UUID{})
	b.noError("restore", b.to.Restore(b.Context(), got, "rescue"))
	b.wantError("restore again", b.to.Restore(b.Context(), got, "rescue"), fs.ErrExist)
	b.wantError("restore outside the pool", b.to.Restore(b.Context(), got, "../x"), fs.ErrInvalid)
	b.noError("write", b.to.WriteFile("rescue", "new", []byte("x")))
	made, err := b.to.Share(b.Context(), "rescue")
	b.noError("find share", err)
	if made.MadeFrom != got.UUID || made.ReadOnly {
		b.Errorf("restored share %+v is not a writable snapshot of %+v", made, got)
	}
	if replica := b.find("photos", 1); replica.Snapshots[0] != got || replica.Promoted != nil {
		b.Errorf("the replica is %+v", replica)
	}
}

func promoteAndFailBack(b *fixture) {
	share := b.share("photos")
	base, got := b.replicate(share, btrfs.UUID{})
	mark, err := b.to.Promote(b.Context(), b.find("photos", 1), got, "photos")
	b.noError("promote", err)
	_, err = b.to.Promote(b.Context(), b.find("photos", 1), got, "photos-2")
	b.wantError("promote again", err, receive.ErrPromoted)
	live, err := b.to.Share(b.Context(), "photos")
	b.noError("find share", err)
	now := b.find("photos", 1).Promoted
	stored := now != nil && *now == mark
	if !stored || mark.UUID != live.UUID || mark.Of != share.UUID || mark.Snapshot != base.UUID {
		b.Errorf("stored promotion %+v, returned promotion %+v, share %+v", now, mark, live)
	}
	b.noError("write", b.to.WriteFile("photos", "new", []byte("x")))
	parent := b.relay(got)
	snap, err := b.to.Snapshot(b.Context(), live, suiteTask, b.now)
	b.noError("take snapshot", err)
	returned := b.sendBack(live, snap, parent, base)
	if returned.Snapshot != snap.UUID || returned.Parent != base.UUID {
		b.Errorf("failback snapshot has sidecar %+v", returned.Sidecar)
	}
}

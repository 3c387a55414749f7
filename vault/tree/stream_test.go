package tree

import (
	"bytes"
	"context"
	"io"
	"maps"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

type receiver interface {
	Receive(context.Context, receive.Spec, io.Reader) (receive.Received, error)
}

// receiveStream applies the stream of a tree, as a snapshot of one replica.
func receiveStream(t *testing.T, target receiver, tree *Tree, head StreamHead, own ...btrfs.Snapshot) receive.Received {
	t.Helper()
	var stream bytes.Buffer
	must(t, tree.WriteStream(t.Context(), &stream, head))
	subject := receive.Subject{
		Source: strings.Repeat("a", 52), SourceName: "vault", Share: "photos", ShareUUID: btrfs.UUID{1}, Task: "task",
		Run: head.CTransID, Snapshot: head.Snapshot, CTransID: head.CTransID, Parent: head.BaseSnapshot,
		Taken: time.Unix(1_800_000_000+int64(head.CTransID), 0),
	}
	got, err := target.Receive(t.Context(), receive.Spec{Subject: subject, Own: own}, &stream)
	must(t, err)
	return got
}

// nthHead returns a different head for each n above zero.
func nthHead(n int) StreamHead {
	return StreamHead{Snapshot: btrfs.UUID{2, byte(n)}, CTransID: uint64(n)}
}

func (h StreamHead) from(base *Tree, snapshot btrfs.UUID) StreamHead {
	h.Base = base
	h.BaseSnapshot = snapshot
	return h
}

func TestWriteStream_FakePool(t *testing.T) {
	m := newMemory()
	pool := btrfstest.NewFake("tank")
	large := strings.Repeat("x", 2*maxWrite+1)
	wantFiles := func(got receive.Received, want map[string]string) {
		t.Helper()
		files, err := pool.FilesOf(got.UUID)
		if err != nil || !maps.Equal(files, want) {
			t.Errorf("received %.20q, %v, want %.20q", files, err, want)
		}
	}
	first := sketch(t, m, 1, "d/large:1:"+large+",y gone/a:2:a kind:3:k changed:4:old")
	wantFiles(receiveStream(t, pool, first, nthHead(1)), map[string]string{"d/large": large + "y", "gone/a": "a", "kind": "k", "changed": "old"})

	second := sketch(t, m, 2, "d/large:5:"+large+",y kind/b:6:b changed:7:new")
	m.dataLoads = 0
	got := receiveStream(t, pool, second, nthHead(2).from(first, nthHead(1).Snapshot))
	wantFiles(got, map[string]string{"d/large": large + "y", "kind/b": "b", "changed": "new"})
	if m.dataLoads != 2 {
		t.Errorf("the incremental stream loaded %d blobs, want 2", m.dataLoads)
	}
}

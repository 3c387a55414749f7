//go:build root

package inplace_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// follower receives snapshots into a pool, and compares each with its original.
type follower struct {
	*testing.T
	from, to *btrfs.Pool
	name     string // of the replica
	delta    bool
}

func (f follower) receive(s, parent, cloneSource btrfs.Snapshot) (streamBytes int) {
	f.Helper()
	request := btrfs.SendRequest{Snapshot: s.UUID, Parent: parent.UUID, CloneSource: cloneSource.UUID, Compressed: true}
	if f.delta {
		request.Delta = new(btrfs.DeltaReport)
	}
	var stream bytes.Buffer
	_, err := btrfstest.Send(f.Context(), f.from, &stream, request)
	if s.OTransID < parent.OTransID && errors.Is(err, unix.ENOENT) { // a kernel bug, after which a fetch asks for a full stream
		return f.receive(s, btrfs.Snapshot{}, btrfs.Snapshot{})
	}
	pooltest.Must(f.T, err)
	spec := receive.Spec{
		CloneSource: cloneSource.Origin,
		Source:      "SOURCEAAAAAAAAAAAAAAAAAAAA", SourceName: "attic", Share: f.name, ShareUUID: s.ShareUUID, Task: "task", Run: 1,
		Snapshot: s.Origin, CTransID: s.CTransID, Taken: s.Time, Parent: parent.Origin,
	}
	got, err := receive.NewTarget(f.to, slog.New(slog.DiscardHandler)).Receive(f.Context(), spec, bytes.NewReader(stream.Bytes()))
	pooltest.Must(f.T, err)
	want, err := btrfstest.Digest(fmt.Sprintf("%s/.btrmesh/snapshots/%s/%s", f.from.Path(), s.ShareUUID, s.Name))
	pooltest.Must(f.T, err)
	have, err := btrfstest.Digest(fmt.Sprintf("%s/.btrmesh/replicas/attic/%s/%s/data", f.to.Path(), f.name, got.Dir))
	pooltest.Must(f.T, err)
	if diff := btrfstest.Diff(want, have); diff != "" {
		f.Errorf("replica %s differs:\n%s", f.name, diff)
	}
	return stream.Len()
}

// sendAroundRollback changes a share and rolls it back. It sends the old snapshot on top of the newer one, as a
// fetch does, and the result on top of the newer one, as the next run does. It returns the size of that stream.
func sendAroundRollback(t *testing.T, options string, before, after func(dir string)) (streamBytes int) {
	t.Helper()
	from, to := pooltest.NewPool(t, options), pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, from, "share")
	before(share.Path)
	old := pooltest.Snapshot(t, from, share, "task")
	after(share.Path)
	newer := pooltest.Snapshot(t, from, share, "task")
	revert(t, from, inplace.RevertRequest{Share: share, To: old.UUID})
	result := pooltest.Snapshot(t, from, share, "task")

	var none btrfs.Snapshot
	backward := follower{T: t, from: from, to: to, name: "backward", delta: false}
	backward.receive(newer, none, none)
	backward.receive(old, newer, none)
	plain := follower{T: t, from: from, to: to, name: "plain", delta: false}
	plain.receive(newer, none, none)
	plain.receive(result, newer, none)
	for _, cloned := range []follower{{T: t, from: from, to: to, name: "cloned", delta: false}, {T: t, from: from, to: to, name: "filtered", delta: true}} {
		cloned.receive(old, none, none)
		cloned.receive(newer, old, none)
		streamBytes = cloned.receive(result, newer, old)
	}
	return streamBytes
}

func shell(t *testing.T, script string) func(dir string) {
	t.Helper()
	return func(dir string) { pooltest.Run(t, "bash", "-ec", `cd "$0"; `+script, dir) }
}

//test:full
func TestSend_ClonesSmallFilesAfterARollback(t *testing.T) {
	const files, size = 100, 2000 // stored in the metadata
	for _, options := range []string{"", "compress=zstd"} {
		sent := sendAroundRollback(t, options,
			shell(t, fmt.Sprintf("for i in $(seq %d); do base64 /dev/urandom | head -c %d > $i; done", files, size)),
			shell(t, "for f in *; do echo encrypted > $f; done"))
		if sent > files*size/8 {
			t.Errorf("with %q, the stream has %d bytes for %d restored ones", options, sent, files*size)
		}
	}
}

func TestSend_RestoresTheEndOfATruncatedBlock(t *testing.T) {
	for _, options := range []string{"", "compress-force=zstd"} {
		sendAroundRollback(t, options,
			shell(t, "for size in 3000 5169 300000; do seq 100000 | head -c $size > $size; done; sync; cp --reflink 300000 clone"),
			shell(t, "rm clone; truncate -s 454 3000; truncate -s 4931 5169; truncate -s 131073 300000"))
	}
}

//test:long
func TestSend_RandomTreesAroundARollback(t *testing.T) {
	for seed := range *revertSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			mutate := func(seed uint64) func(string) {
				return func(dir string) { pooltest.Must(t, btrfstest.Mutate(dir, seed, 600)) }
			}
			sendAroundRollback(t, []string{"", "compress=zstd"}[seed%2], mutate(2*seed), mutate(2*seed+1))
		})
	}
}

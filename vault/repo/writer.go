package repo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/restic/chunker"

	"btrmesh/internal/memory"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const (
	// The sizes of a file's blobs could identify it, so data blobs go to one of several packs at random.
	openDataPacks = 2
	treeSlot      = openDataPacks

	maxSpareScratch = 4 << 20 // bytes; few blobs are larger
)

// spareScratch holds buffers for sealed blobs.
var spareScratch sync.Pool

// Stats counts the blobs that a Writer has added.
type Stats struct {
	NewBlobs    int64
	RawBytes    int64 // of their plaintext
	StoredBytes int64 // after compression and encryption, with their header entries
}

// Writer adds blobs and snapshots during a session. It is safe for concurrent use, and its Reader also finds the
// blobs that it has saved. After a failed upload, every call fails.
type Writer struct {
	*Reader
	uploader *uploader
	onShare  func() // may be nil

	turn turn // for open
	open [openDataPacks + 1]*outgoingPack

	newBlobs, rawBytes, storedBytes atomic.Int64
}

func newWriter(s *Reader) *Writer {
	s.unindexed = &unindexed{blobs: map[format.Blob]placement{}}
	return &Writer{Reader: s, uploader: newUploader(s), turn: newTurn()}
}

func (w *Writer) run(ctx context.Context, work func(context.Context, *Writer) error) error {
	defer w.returnLoans()
	return w.uploader.run(ctx, func() error {
		if err := work(ctx, w); err != nil {
			return err
		}
		return w.flush(ctx)
	})
}

// returnLoans frees the packs that a failed session has left open.
func (w *Writer) returnLoans() {
	w.turn.wait()
	defer w.turn.end()
	for _, pack := range w.open {
		if pack != nil {
			pack.loan.Return()
		}
	}
}

// Memory returns Options.Memory.
func (w *Writer) Memory() *memory.Budget { return w.repo.options.Memory }

// Polynomial returns the parameter with which all writers of this repository cut files into blobs.
func (w *Writer) Polynomial() chunker.Pol { return w.repo.config.Polynomial }

// Stats returns the totals so far.
func (w *Writer) Stats() Stats {
	return Stats{NewBlobs: w.newBlobs.Load(), RawBytes: w.rawBytes.Load(), StoredBytes: w.storedBytes.Load()}
}

// Forget deletes snapshot files. A missing snapshot is not an error.
func (w *Writer) Forget(ctx context.Context, ids ...format.ID) error { return w.forget(ctx, ids) }

// Save adds a blob unless the repository has it. The blob is durable after the next Commit. Save does not keep data.
func (w *Writer) Save(ctx context.Context, kind format.BlobType, data []byte) (format.ID, error) {
	blob := format.Blob{Type: kind, ID: format.Hash(data)}
	_, known := w.Size(blob)
	if known && kind == format.TreeBlob {
		known = !w.isInDoubt(blob)
	}
	if err := w.status(ctx); err != nil {
		return format.ID{}, err
	}
	if known {
		w.uploader.deliveries.addKnown(kind, len(data))
		return blob.ID, nil
	}
	scratch, isReused := spareScratch.Get().(*[]byte)
	if !isReused {
		scratch = new([]byte)
	}
	defer spareScratch.Put(scratch)
	sealed, uncompressedLength, err := w.codec.SealBlob((*scratch)[:0], data)
	if err != nil {
		return format.ID{}, err
	}
	if cap(sealed) <= maxSpareScratch {
		*scratch = sealed
	}
	entry := format.Entry{ID: blob.ID, Type: kind, Length: uint32(len(sealed)), UncompressedLength: uncompressedLength}
	if err := w.place(ctx, entry, sealed); err != nil {
		return format.ID{}, err
	}
	return blob.ID, nil
}

// isInDoubt reports whether every stored copy of a blob lies in a pack that has failed a read. A backup rebuilds the
// unreadable trees of its parent byte for byte, and must not point at the bad copies again.
func (w *Writer) isInDoubt(blob format.Blob) bool {
	suspects := w.repo.health.get().Suspects
	if len(suspects) == 0 {
		return false
	}
	copies, err := w.find(blob, true)
	if err != nil {
		w.fail(err)
	}
	isTrusted := func(where location) bool { return !slices.Contains(suspects, where.pack) }
	return len(copies) > 0 && !slices.ContainsFunc(copies, isTrusted)
}

func (w *Writer) status(ctx context.Context) error {
	if err := w.failure(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// place adds a blob to an open pack. It waits if that pack is full and the uploader is busy.
func (w *Writer) place(ctx context.Context, entry format.Entry, sealed []byte) error {
	if err := w.turn.take(ctx); err != nil {
		return err
	}
	defer w.turn.end()
	if _, savedMeanwhile := w.unindexed.entry(entry.Blob()); savedMeanwhile {
		w.uploader.deliveries.addKnown(entry.Type, entry.PlaintextSize())
		return nil
	}
	slot := treeSlot
	if entry.Type == format.DataBlob {
		slot = rand.N(openDataPacks)
	}
	for { // an empty pack has room for any blob
		if w.open[slot] == nil {
			w.open[slot] = w.uploader.newPack(ctx, entry.Type)
		}
		if w.open[slot].makeRoom(w.Memory(), 1, entry.PackedSize()) {
			break
		}
		if err := w.send(ctx, slot); err != nil {
			return err
		}
	}
	w.unindexed.add(w.open[slot], entry, sealed)
	w.newBlobs.Add(1)
	w.rawBytes.Add(int64(entry.PlaintextSize()))
	w.storedBytes.Add(entry.PackedSize())
	return nil
}

// send hands an open pack to the uploader. The pack stays open if that fails.
func (w *Writer) send(ctx context.Context, slot int) error {
	if err := w.uploader.send(ctx, w.open[slot]); err != nil {
		return err
	}
	w.open[slot] = nil
	return nil
}

// flush stores and indexes all blobs that were saved before the call.
func (w *Writer) flush(ctx context.Context) error {
	if err := w.turn.take(ctx); err != nil {
		return err
	}
	defer w.turn.end()
	w.joinDataPacks()
	for slot, pack := range w.open {
		if pack == nil {
			continue
		}
		if err := w.send(ctx, slot); err != nil {
			return err
		}
	}
	return w.uploader.drain(ctx)
}

// joinDataPacks saves a request, and hides how a small change divides into blobs.
func (w *Writer) joinDataPacks() {
	into := w.open[0]
	for slot := 1; slot < openDataPacks; slot++ {
		from := w.open[slot]
		if into == nil || from == nil || !into.makeRoom(w.Memory(), len(from.entries), from.size) {
			continue
		}
		for _, e := range from.entries {
			w.unindexed.add(into, e, from.body[e.Offset:e.End()])
		}
		from.loan.Return()
		w.open[slot] = nil
	}
}

// Commit makes the saved blobs durable, reads some of them back, stores the snapshot file and reads that back too.
// A zero Tree stands for the empty tree. A session may commit several snapshots.
func (w *Writer) Commit(ctx context.Context, snapshot format.Snapshot) (format.ID, error) {
	if snapshot.Tree.IsZero() {
		empty, err := w.Save(ctx, format.TreeBlob, []byte(format.EmptyTree))
		if err != nil {
			return format.ID{}, err
		}
		snapshot.Tree = empty
	}
	content, err := w.codec.EncodeSnapshot(snapshot)
	if err != nil {
		return format.ID{}, err
	}

	root := format.Blob{Type: format.TreeBlob, ID: snapshot.Tree}
	_, hasRoot := w.Size(root)
	if err := w.status(ctx); err != nil {
		return format.ID{}, err
	}
	if !hasRoot {
		return format.ID{}, &DamageError{Blob: root}
	}
	if err := w.makeDurable(ctx); err != nil {
		return format.ID{}, err
	}
	return w.saveSnapshot(ctx, content)
}

func (w *Writer) makeDurable(ctx context.Context) error {
	if isStored, err := w.share(ctx); isStored || err != nil {
		return err
	}
	if err := w.flush(ctx); err != nil {
		return err
	}
	return w.uploader.confirm(ctx)
}

func (w *Writer) saveSnapshot(ctx context.Context, content []byte) (format.ID, error) {
	id, err := saveFile(ctx, w.repo.store, backend.Snapshot, content)
	if err != nil {
		return format.ID{}, err
	}
	_, err = loadFile(ctx, w.repo.store, handle(backend.Snapshot, id), int64(len(content)))
	if isDamage(err) {
		_ = w.forget(ctx, []format.ID{id}) // Repair removes it otherwise
		return format.ID{}, fmt.Errorf("%w: the new snapshot file did not read back: %w", ErrDamaged, err)
	}
	if err != nil {
		return format.ID{}, err
	}
	w.repo.cache.write(cacheName(snapshotDir, id), content)
	w.decodeSnapshot(id, slices.Clone(content))
	w.repo.health.committed(id)
	return id, nil
}

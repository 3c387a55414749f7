package repo

import (
	"context"
	"slices"
	"sync"

	"btrmesh/internal/memory"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const (
	packSize     = 16_000_000 // only a single larger blob makes a larger pack
	treePackSize = 4 << 20    // a cold cache fetches these whole
	maxPackBlobs = 10_000
	smallBuffer  = 1 << 20 // a pack that outgrows this gets its full size at once

	// Below slowRate bytes per second, smaller packs keep each request short, and an interruption wastes less time.
	// A Writer with a limit of its own uses them too, because no transit bounds the memory of its waiting packs.
	slowRate     = 2 << 20
	slowPackSize = 4 << 20
)

// packer assembles one pack.
type packer struct {
	kind    format.BlobType
	isSlow  bool // see isSlowedDown
	isLean  bool // no memory was free for a full-size pack
	body    []byte
	entries []format.Entry
	size    int64 // of the blobs and their header entries
}

// newPacker returns an empty pack whose size suits the bandwidth limits of ctx.
func (r *Repository) newPacker(ctx context.Context, kind format.BlobType) packer {
	return packer{kind: kind, isSlow: r.isSlowedDown(ctx)}
}

func (p *packer) limit() int64 {
	if p.kind == format.TreeBlob {
		return treePackSize - format.EmptyPackSize
	}
	if p.isSlow || p.isLean {
		return slowPackSize - format.EmptyPackSize
	}
	return packSize - format.EmptyPackSize
}

// fits reports whether the pack has room for more blobs with a total PackedSize of size.
func (p *packer) fits(blobs int, size int64) bool {
	return len(p.entries) == 0 || len(p.entries)+blobs <= maxPackBlobs && p.size+size <= p.limit()
}

// add appends a blob, and returns its entry with the new offset.
func (p *packer) add(e format.Entry, sealed []byte) format.Entry {
	if needed := len(p.body) + len(sealed); needed > cap(p.body) && needed > smallBuffer {
		room := max(p.limit(), p.size+e.PackedSize()) + format.EmptyPackSize
		p.body = append(newBody(room), p.body...)
	}
	e.Offset = uint32(len(p.body))
	p.body = append(p.body, sealed...)
	p.entries = append(p.entries, e)
	p.size += e.PackedSize()
	return e
}

// These hold buffers of packSize and slowPackSize bytes. All Writers share them, because a spare for each would mostly lie idle.
var spareBodies, spareSmallBodies sync.Pool

// sparesOf returns the pool for buffers of a size, or nil.
func sparesOf(room int64) *sync.Pool {
	switch room {
	case packSize:
		return &spareBodies
	case slowPackSize:
		return &spareSmallBodies
	}
	return nil
}

// newBody returns an empty buffer with a capacity of room bytes.
func newBody(room int64) []byte {
	if spares := sparesOf(room); spares != nil {
		if spare, exists := spares.Get().(*[]byte); exists {
			return *spare
		}
	}
	return make([]byte, 0, room)
}

// releaseBody offers the buffer of a pack for reuse. The pack must be stored, because a failed Save may still read it.
func releaseBody(body []byte) {
	if spares := sparesOf(int64(cap(body))); spares != nil {
		spares.Put(new(body[:0]))
	}
}

// savePack finishes a pack and stores it. It does not change the packer, and returns the content of the file.
func (r *Repository) savePack(ctx context.Context, p *packer) (format.Pack, []byte, error) {
	content := format.FinishPack(r.key, p.body, p.entries)
	id, err := saveFile(ctx, r.store, backend.Pack, content)
	if err != nil {
		return format.Pack{}, nil, err
	}
	if p.kind == format.TreeBlob {
		r.cache.write(cacheName(treeDir, id), content)
	}
	return format.Pack{ID: id, Blobs: p.entries}, content, nil
}

// unindexed holds the blobs of a Writer until the index lists them. It is safe for concurrent use. A nil value is empty.
type unindexed struct {
	mu    sync.Mutex
	blobs map[format.Blob]placement
}

type placement struct {
	entry format.Entry
	pack  *outgoingPack
}

// outgoingPack is a pack of a Writer. unindexed.mu guards changes to its fields.
type outgoingPack struct {
	packer
	id       format.ID     // zero until the pack is stored; then the body is gone
	uploaded chan struct{} // closed when the upload has ended, even if it failed

	loan memory.Loan // for a full-size body; belongs to the Writer until the pack is sent, and then to its upload
}

// makeRoom is like fits. When a pack of data outgrows its small buffer, it borrows the memory for its full size or becomes lean.
func (p *outgoingPack) makeRoom(budget *memory.Budget, blobs int, size int64) bool {
	isUndecided := p.limit() > slowPackSize && p.loan.IsZero()
	if isUndecided && p.size+size > smallBuffer {
		var isGranted bool
		p.loan, isGranted = budget.Borrow(packSize)
		p.isLean = !isGranted
	}
	return p.fits(blobs, size)
}

func (u *unindexed) entry(blob format.Blob) (format.Entry, bool) {
	if u == nil {
		return format.Entry{}, false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	place, found := u.blobs[blob]
	return place.entry, found
}

// load returns the location of a blob, and a copy of its stored form if its pack is not uploaded yet.
func (u *unindexed) load(blob format.Blob) (where location, sealed []byte, found bool) {
	if u == nil {
		return location{}, nil, false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	place, found := u.blobs[blob]
	if !found {
		return location{}, nil, false
	}
	where = location{Entry: place.entry, pack: place.pack.id, packSize: place.pack.size + format.EmptyPackSize}
	if where.pack.IsZero() {
		sealed = slices.Clone(place.pack.body[where.Offset:where.End()])
	}
	return where, sealed, true
}

func (u *unindexed) add(pack *outgoingPack, e format.Entry, sealed []byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.blobs[e.Blob()] = placement{entry: pack.add(e, sealed), pack: pack}
}

// stored records the upload of a pack and returns its buffer.
func (u *unindexed) stored(pack *outgoingPack, id format.ID) []byte {
	u.mu.Lock()
	defer u.mu.Unlock()
	body := pack.body
	pack.body = nil
	pack.id = id
	return body
}

func (u *unindexed) drop(packs []format.Pack) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, pack := range packs {
		for _, e := range pack.Blobs {
			delete(u.blobs, e.Blob())
		}
	}
}

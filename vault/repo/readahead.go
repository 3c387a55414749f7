package repo

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sys/unix"

	"btrmesh/internal/memory"
	"btrmesh/vault/format"
)

// The files of a share that has had many runs alternate between many packs. So the request for a blob also gets the blobs
// of that pack which are needed soon afterwards. It starts when they fit into a ring buffer. Sizes are in stored bytes.
const (
	maxReadAheadBlob = 9 << 20 // no backup makes a larger data blob
	maxBytesInFlight = 32 << 20
)

// reach says how far to read ahead.
type reach struct {
	horizon  int64 // the greatest distance between the blobs of a request
	ring     int64 // at least the sum of horizon and maxReadAheadBlob
	inFlight int64 // at least the size of any request
}

var (
	farReach  = reach{horizon: 64 << 20, ring: 96 << 20, inFlight: maxBytesInFlight}
	nearReach = reach{horizon: 7 << 20, ring: 16 << 20, inFlight: maxReadAheadBlob} // needs no loan
)

// memoryFor returns the most memory that the downloads of slots take.
func (r reach) memoryFor(slots []slot) int64 {
	var bytes int64
	for _, one := range slots {
		bytes += int64(one.Length)
	}
	return min(bytes, r.ring+maxReadAheadBlob) + min(bytes, r.inFlight)
}

// slot is one use of a blob.
type slot struct {
	location
	position int64     // the stored bytes of all earlier slots
	download *download // nil if the blob is not read ahead
}

// download is one request for a range of a pack.
type download struct {
	span
	slots    []*slot
	from, to int64 // the positions between which its slots lie
	done     chan struct{}
	err      error // valid after done
}

func (d *download) finish(err error) {
	d.err = err
	close(d.done)
}

// readAhead downloads a list of blobs by pack, and hands them out in the order of the list. It is for one goroutine.
type readAhead struct {
	reach      reach
	loan       memory.Loan
	slots      []slot
	planned    []*download    // not started, in order
	started    chan *download // has room for all
	ring       []byte         // holds the slots from the next one on
	spares     chan []byte    // for large downloads; clearing new memory costs as much as decrypting it
	stop       context.CancelFunc
	dispatcher sync.WaitGroup
}

// startReadAhead plans the downloads. The caller must call close.
func (s *Reader) startReadAhead(ctx context.Context, ids []format.ID) (*readAhead, error) {
	slots, err := s.locateAll(ids)
	if err != nil {
		return nil, err
	}
	ahead := farReach
	loan, isGranted := s.repo.options.Memory.Borrow(ahead.memoryFor(slots))
	if !isGranted {
		ahead = nearReach
	}
	// A blob at the end of the ring does not wrap around.
	ring, err := allocate(int(ahead.ring) + maxReadAheadBlob)
	if err != nil {
		loan.Return()
		return nil, err
	}
	limits := fewRequests
	if s.savesTraffic.Load() {
		limits = ahead.littleTraffic(slots)
	}
	ctx, stop := context.WithCancel(ctx)
	planned := ahead.planDownloads(slots, limits)
	a := &readAhead{
		reach: ahead, loan: loan, slots: slots, planned: planned, started: make(chan *download, len(planned)), ring: ring, stop: stop,
		spares: make(chan []byte, ahead.inFlight/maxReadAheadBlob),
	}
	a.dispatcher.Go(func() { a.dispatch(ctx, s) })
	return a, nil
}

// dispatch runs the started downloads, and admits them strictly in order. Otherwise the reader would wait for an early
// blob while later ones use the link, and an interrupted restore would lose them all.
func (a *readAhead) dispatch(ctx context.Context, s *Reader) {
	inFlight := semaphore.NewWeighted(a.reach.inFlight)
	var running sync.WaitGroup
	defer running.Wait()
	requests := make(chan struct{}, parallelLoads)
	for d := range a.started {
		if err := inFlight.Acquire(ctx, int64(d.size())); err != nil {
			d.finish(context.Cause(ctx))
			continue
		}
		requests <- struct{}{}
		running.Go(func() {
			d.finish(a.fetch(ctx, s, d))
			<-requests
			inFlight.Release(int64(d.size()))
		})
	}
}

func (a *readAhead) close() {
	a.stop()
	close(a.started)
	a.dispatcher.Wait()
	deallocate(a.ring)
	for len(a.spares) > 0 {
		deallocate(<-a.spares)
	}
	a.loan.Return()
}

// allocate returns a buffer outside the heap, which the garbage collector would let grow by as much again.
func allocate(size int) ([]byte, error) {
	buf, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return nil, fmt.Errorf("allocate a download buffer: %w", err)
	}
	_ = unix.Madvise(buf, unix.MADV_HUGEPAGE) // only saves page faults
	return buf, nil
}

func deallocate(buf []byte) {
	_ = unix.Munmap(buf) // fails only for an invalid range
}

// locateAll returns a slot for each ID. That of a missing or oversize blob has no pack and no length.
func (s *Reader) locateAll(ids []format.ID) ([]slot, error) {
	slots := make([]slot, len(ids))
	var position int64
	for i, id := range ids {
		copies, err := s.find(format.Blob{Type: format.DataBlob, ID: id}, false)
		if err != nil {
			return nil, err
		}
		slots[i] = slot{Type: format.DataBlob, ID: id, position: position}
		if len(copies) > 0 && max(copies[0].PlaintextSize(), int(copies[0].Length)) <= maxReadAheadBlob {
			slots[i].location = copies[0]
			position += int64(copies[0].Length)
		}
	}
	return slots, nil
}

// littleTraffic returns limits with which the downloads exceed the slots by at most a fifth. They spend that on the smallest
// gaps in all packs, because reading any gap saves one request.
func (r reach) littleTraffic(slots []slot) spanLimits {
	const step = 1 << 10
	limitsOf := func(steps int) spanLimits {
		return spanLimits{size: fewRequests.size, gap: int64(steps) * step, freeGap: int64(steps) * step}
	}
	trial := make([]slot, len(slots))
	trafficOf := func(steps int) (bytes int64) {
		copy(trial, slots)
		for _, d := range r.planDownloads(trial, limitsOf(steps)) {
			bytes += int64(d.size())
		}
		return bytes
	}
	allowed := trafficOf(0) * 6 / 5
	return limitsOf(sort.Search(int(fewRequests.freeGap/step), func(steps int) bool { return trafficOf(steps+1) > allowed }))
}

// planDownloads assigns the slots to requests, and returns those in the order in which they must start.
func (r reach) planDownloads(slots []slot, limits spanLimits) []*download {
	unassigned := map[format.ID][]*slot{} // by pack, in order
	for i := range slots {
		unassigned[slots[i].pack] = append(unassigned[slots[i].pack], &slots[i])
	}
	var planned []*download
	for i := range slots {
		first := &slots[i]
		if first.download != nil || first.pack.IsZero() {
			continue
		}
		ofPack := unassigned[first.pack]
		count := 1
		for count < len(ofPack) && ofPack[count].position < first.position+r.horizon {
			count++
		}
		unassigned[first.pack] = ofPack[count:]
		planned = append(planned, downloadsOf(ofPack[:count], limits)...)
	}
	slices.SortStableFunc(planned, func(a, b *download) int { return cmp.Compare(a.from, b.from) })
	return planned
}

// downloadsOf divides slots of one pack into requests. It reorders them.
func downloadsOf(slots []*slot, limits spanLimits) []*download {
	slices.SortStableFunc(slots, func(a, b *slot) int { return cmp.Or(cmp.Compare(a.Offset, b.Offset), a.ID.Compare(b.ID)) })
	pack := format.Pack{ID: slots[0].pack}
	for _, one := range slots {
		pack.Blobs = append(pack.Blobs, one.Entry)
	}
	pack.Blobs = slices.Compact(pack.Blobs)
	var downloads []*download
	for _, p := range spansOf(pack, limits) {
		d := &download{span: p, from: slots[0].position, done: make(chan struct{})}
		for _, e := range p.entries {
			for ; len(slots) > 0 && slots[0].Entry == e; slots = slots[1:] {
				slots[0].download = d
				d.slots = append(d.slots, slots[0])
				d.from = min(d.from, slots[0].position)
				d.to = max(d.to, slots[0].position+int64(e.Length))
			}
		}
		downloads = append(downloads, d)
	}
	return downloads
}

// buffer returns memory for a download, to be passed to recycle.
func (a *readAhead) buffer(size int) ([]byte, error) {
	if size < maxReadAheadBlob/2 {
		return allocate(size)
	}
	select {
	case buf := <-a.spares:
		return buf, nil
	default:
		return allocate(maxReadAheadBlob)
	}
}

func (a *readAhead) recycle(buf []byte) {
	if len(buf) == maxReadAheadBlob {
		select {
		case a.spares <- buf:
			return
		default:
		}
	}
	deallocate(buf)
}

func (a *readAhead) fetch(ctx context.Context, s *Reader, d *download) error {
	buf, err := a.buffer(d.size())
	if err != nil {
		return err
	}
	defer a.recycle(buf)
	if err := s.readPack(ctx, d.pack, d.start(), buf[:d.size()]); err != nil {
		return err
	}
	for _, one := range d.slots {
		copy(a.bytesOf(one), d.cut(buf, one.Entry))
	}
	return nil
}

func (a *readAhead) bytesOf(one *slot) []byte {
	return a.ring[one.position%a.reach.ring:][:one.Length]
}

// take waits for the next slot and appends its stored bytes to dst. It appends nothing for one that is not read ahead.
func (a *readAhead) take(dst []byte) ([]byte, error) {
	next := &a.slots[0]
	a.slots = a.slots[1:]
	for ; len(a.planned) > 0 && a.planned[0].to <= next.position+a.reach.ring; a.planned = a.planned[1:] {
		a.started <- a.planned[0]
	}
	if next.download == nil {
		return dst, nil
	}
	<-next.download.done
	if err := next.download.err; err != nil {
		return dst, err
	}
	return append(dst, a.bytesOf(next)...), nil
}

package btrfs

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/sendstream"
)

// readahead loads file data into the page cache ahead of a send and evicts it afterwards. It
// follows tree order, as the send does. A wrong prediction only costs time, because the send reads
// any uncached data itself.
//
// SEND reads synchronously on one thread. On its own, it never queues two disk requests, and it
// sleeps once for every small file. It uses the snapshot's page cache, which readers of the share
// do not fill.
type readahead struct {
	snapshot *os.File
	tree     uint64 // subvolume ID of snapshot
	since    uint64 // first transaction after the parent; 0 for a full send
	sent     *progress

	queue []fileRange // prefetched ranges that are not yet sent
	bytes int64       // total length of the ranges in queue

	path  string // last path seen in an incremental stream
	inode uint64 // inode at path; 0 if the snapshot has no such path
}

// fileRange is a byte range of a file. Consecutive ranges of one file share a descriptor.
type fileRange struct {
	inode          uint64
	created        uint64 // transaction that created the inode
	offset, length int64
	fd             int
}

// Readahead limits.
const (
	maxAheadBytes  = 32 << 20
	maxAheadRanges = 512
	maxRangeBytes  = 1 << 20 // bytes read at once
)

// dataFinder picks the ranges that SEND reads through the page cache from tree items, which must come in key order.
type dataFinder struct {
	since   uint64 // first transaction after the parent; 0 for a full send
	encoded bool   // compressed extents are sent as stored, bypassing the page cache
	created uint64 // transaction that created the current inode
}

func (s *sendPlan) newDataFinder() *dataFinder {
	return &dataFinder{since: s.since(), encoded: s.isEncoded()}
}

// next returns the range of the next item, if it has one.
func (f *dataFinder) next(it item) (fileRange, bool) {
	if i, ok := inodeItemOf(it); ok {
		f.created = i.created
	}
	e, ok := fileExtentOf(it)
	hasBlocks := ok && e.kind == extentRegular && e.disk != 0
	bypassesCache := e.compressed && f.encoded
	if !hasBlocks || e.generation < f.since || bypassesCache {
		return fileRange{}, false
	}
	return fileRange{inode: it.id, created: f.created, offset: int64(e.offset), length: int64(e.length)}, true
}

// prefetchesFromSurvey reports whether the survey is likely to be short enough to wait for.
func (s *sendPlan) prefetchesFromSurvey() bool { return s.parent.ID != 0 && s.surveyFollowsChange() }

// prefetch stays ahead of the send until ctx is cancelled, which the caller must do when the send ends.
func (s *sendPlan) prefetch(ctx context.Context, sent *progress) {
	ahead := &readahead{snapshot: s.snapshot, tree: s.sub.ID, since: s.since(), sent: sent}
	defer ahead.close()
	_ = s.eachExtent(ctx, func(extent fileRange) error { return ahead.add(ctx, extent) }) // a failure only costs time
	<-ctx.Done()                                                                          // keep the prefetched data
}

// eachExtent visits the ranges that SEND will read, in its order.
func (s *sendPlan) eachExtent(ctx context.Context, visit func(fileRange) error) error {
	found := &survey{}
	if s.prefetchesFromSurvey() {
		var err error
		if found, err = s.survey(ctx); err != nil {
			return err
		}
	}
	if !found.listsAll {
		reads := s.newDataFinder()
		return s.walk(ctx, reads.since, func(it item) error {
			if extent, ok := reads.next(it); ok {
				return visit(extent)
			}
			return nil
		})
	}
	for _, extent := range found.extents {
		if err := cmp.Or(context.Cause(ctx), visit(extent)); err != nil {
			return err
		}
	}
	return nil
}

// add prefetches an extent, blocking while the queue is full.
func (r *readahead) add(ctx context.Context, extent fileRange) error {
	for end := extent.offset + extent.length; extent.offset < end; extent.offset += maxRangeBytes {
		extent.length = min(maxRangeBytes, end-extent.offset)
		if err := r.read(ctx, extent); err != nil {
			return err
		}
	}
	return nil
}

func (r *readahead) read(ctx context.Context, p fileRange) error {
	const pollEvery, pollDelay = 16, 5 * time.Millisecond // a poll costs about as much as a small file
	if len(r.queue)%pollEvery == 0 {
		r.evictBefore(r.position())
	}
	for r.bytes >= maxAheadBytes || len(r.queue) >= maxAheadRanges {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pollDelay):
			r.evictBefore(r.position())
		}
	}
	if n := len(r.queue); n > 0 && r.queue[n-1].inode == p.inode {
		p.fd = r.queue[n-1].fd
	} else {
		var err error
		if p.fd, err = openInode(r.snapshot, r.tree, p.inode, p.created, unix.O_RDONLY); err != nil {
			return err
		}
	}
	_ = unix.Fadvise(p.fd, p.offset, p.length, unix.FADV_WILLNEED) // asynchronous
	r.queue, r.bytes = append(r.queue, p), r.bytes+p.length
	return nil
}

// position returns the inode and offset that the send has reached. The stream has inode numbers
// only for new files. Other files are looked up by their path on the receiver, which may not match
// the snapshot until later renames; the inode is then 0.
func (r *readahead) position() (inode uint64, offset int64) {
	created, path, end := r.sent.last()
	if r.since == 0 || path == "" {
		return created, end
	}
	if path != r.path {
		r.path, r.inode = path, 0
		if f, err := openBeneath(r.snapshot, path, unix.O_PATH, 0); err == nil {
			var st unix.Stat_t
			_ = unix.Fstat(int(f.Fd()), &st) // cannot fail for an open file
			r.inode = st.Ino
			_ = f.Close()
		}
	}
	return r.inode, end
}

// evictBefore evicts the queued ranges that precede the given inode and offset.
func (r *readahead) evictBefore(inode uint64, offset int64) {
	for len(r.queue) > 0 {
		p := r.queue[0]
		if p.inode > inode || p.inode == inode && p.offset+p.length > offset {
			return
		}
		r.queue, r.bytes = r.queue[1:], r.bytes-p.length
		if len(r.queue) > 0 && r.queue[0].fd == p.fd {
			_ = unix.Fadvise(p.fd, p.offset, p.length, unix.FADV_DONTNEED)
			continue
		}
		_ = unix.Fadvise(p.fd, 0, 0, unix.FADV_DONTNEED) // includes the kernel's own readahead
		_ = unix.Close(p.fd)
	}
}

// close evicts all queued ranges. Pages with reads in flight may stay cached.
func (r *readahead) close() { r.evictBefore(math.MaxUint64, 0) }

// progress tracks the position of a send by observing its stream. SEND visits inodes, and the data
// within each, in ascending order. progress is safe for concurrent use.
type progress struct {
	mu      sync.Mutex
	created uint64 // inode of the last file created; 0 if none
	path    []byte // path of the last data command since then; empty if none
	end     int64  // file offset at which that command's data ends
	name    []byte // path currently being sent, for error messages
}

// watch updates the position from a command.
func (p *progress) watch(c *sendstream.Command) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case c.Type == sendstream.CmdRename:
		p.name = append(p.name[:0], c.To...)
	case c.Type != sendstream.CmdUtimes && c.Ino == 0: // utimes may name any directory; new inodes are renamed later
		p.name = append(p.name[:0], c.Path...)
	}
	if c.Type == sendstream.CmdMkfile {
		p.created, p.path, p.end = c.Ino, p.path[:0], 0
	} else if _, end, ok := c.DataRange(); ok {
		p.path, p.end = append(p.path[:0], c.Path...), end
	}
}

func (p *progress) last() (created uint64, path string, end int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.created, string(p.path), p.end
}

// String describes where a send stopped. An error may concern either the last file sent or the next
// one.
func (p *progress) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return fmt.Sprintf("at or after %.200q", p.name) // a path can be 4095 bytes long
}

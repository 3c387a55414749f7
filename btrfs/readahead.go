package btrfs

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/btrfs/sendstream"
	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/btrfs/snapshot/readahead"
)

// SEND reads synchronously on one thread. On its own, it never queues two disk requests, and it sleeps once for every small
// file. So its data is loaded ahead of it, in tree order, and evicted behind it. It uses the snapshot's page cache, which
// readers of the share do not fill.

// fileRange is a byte range of a file.
type fileRange struct {
	inode          uint64
	created        uint64 // transaction that created the inode
	offset, length int64
}

// sendJobBytes is the amount of a large file that is evicted at once.
const sendJobBytes = 1 << 20

// minStreamedExtent is the length from which the kernel's own read-ahead keeps the disk busy.
const minStreamedExtent = 16 << 20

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
func (f *dataFinder) next(it fstree.Item) (fileRange, bool) {
	if i, ok := fstree.InodeItemOf(it); ok {
		f.created = i.Created
	}
	e, ok := fstree.FileExtentOf(it)
	hasBlocks := ok && e.Kind == fstree.ExtentRegular && e.Disk != 0
	bypassesCache := e.Compressed && f.encoded
	if !hasBlocks || e.Generation < f.since || bypassesCache {
		return fileRange{}, false
	}
	return fileRange{inode: it.ID, created: f.created, offset: int64(e.Offset), length: int64(e.Length)}, true
}

// prefetchesFromSurvey reports whether the survey is likely to be short enough to wait for.
func (s *sendPlan) prefetchesFromSurvey() bool { return s.parent.ID != 0 && s.surveyFollowsChange() }

// prefetch stays ahead of the send until ctx is cancelled, which the caller must do when the send ends. A failure only costs
// time, because the send reads any uncached data itself.
func (s *sendPlan) prefetch(ctx context.Context, sent *progress) {
	at := &sendPosition{snapshot: s.snapshot, since: s.since(), sent: sent}
	options := readahead.ByInode()
	options.TrustsCache = true
	_ = readahead.Run(ctx, options, func(ctx context.Context, queue *readahead.Queue[descriptor]) error {
		ahead := &sendAhead{plan: s, queue: queue, position: at}
		if err := s.eachExtent(ctx, func(extent fileRange) error { return ahead.add(ctx, extent) }); err != nil {
			return err
		}
		return ahead.submit(ctx, false)
	})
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
		return s.walk(ctx, reads.since, func(it fstree.Item) error {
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

// sendAhead turns extents into jobs, each of which lasts until the send has passed its data.
type sendAhead struct {
	plan     *sendPlan
	queue    *readahead.Queue[descriptor]
	position *sendPosition

	file   fileRange // the last extent of the file that ranges belong to
	ranges []inodes.Range
	bytes  int64
}

func (a *sendAhead) add(ctx context.Context, extent fileRange) error {
	end := extent.offset + extent.length
	for at := extent.offset; at < end; at += sendJobBytes {
		isSameFile := extent.inode == a.file.inode
		if !isSameFile || a.bytes >= sendJobBytes {
			if err := a.submit(ctx, isSameFile); err != nil {
				return err
			}
		}
		piece := inodes.Range{Start: at, End: min(at+sendJobBytes, end)}
		a.file = extent
		a.ranges = inodes.Append(a.ranges, piece)
		a.bytes += piece.Len()
	}
	return nil
}

// submit queues the collected ranges.
func (a *sendAhead) submit(ctx context.Context, isContinued bool) error {
	if len(a.ranges) == 0 {
		return nil
	}
	file := a.file
	end := a.ranges[len(a.ranges)-1].End
	job := readahead.Job[descriptor]{
		Inode: file.inode, Ranges: a.ranges, IsContinued: isContinued, IsStreamed: file.length >= minStreamedExtent,
		Open: func() (descriptor, error) {
			fd, err := fstree.OpenInode(a.plan.snapshot, a.plan.sub.ID, file.inode, file.created, unix.O_RDONLY)
			return descriptor(fd), err
		},
		Do: func(func() (descriptor, error)) error { return a.position.await(ctx, file.inode, end) },
	}
	a.ranges = nil
	a.bytes = 0
	return a.queue.Add(ctx, job)
}

// descriptor is a file that only receives advice. It is cheaper than an os.File.
type descriptor int

func (d descriptor) Fd() uintptr  { return uintptr(d) }
func (d descriptor) Close() error { return unix.Close(int(d)) }

// sendPosition follows a send through the files of its snapshot. It is for one goroutine.
type sendPosition struct {
	snapshot *os.File
	since    uint64 // first transaction after the parent; 0 for a full send
	sent     *progress

	inode  uint64 // the last result of poll
	offset int64

	path        string // last path seen in an incremental stream
	inodeOfPath uint64 // 0 if the snapshot has no such path
}

// await blocks until the send has passed an offset of an inode.
func (p *sendPosition) await(ctx context.Context, inode uint64, offset int64) error {
	const pollDelay = 5 * time.Millisecond
	hasPassed := func() bool { return p.inode > inode || (p.inode == inode && p.offset >= offset) }
	for !hasPassed() { // a poll costs about as much as a small file
		p.inode, p.offset = p.poll()
		if hasPassed() {
			break
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pollDelay):
		}
	}
	return nil
}

// poll returns the inode and offset that the send has reached. The stream has inode numbers
// only for new files. Other files are looked up by their path on the receiver, which may not match
// the snapshot until later renames; the inode is then 0.
func (p *sendPosition) poll() (inode uint64, offset int64) {
	created, path, end := p.sent.last()
	if p.since == 0 || path == "" {
		return created, end
	}
	if path != p.path {
		p.path = path
		p.inodeOfPath = 0
		if f, err := sys.OpenBeneath(p.snapshot, path, unix.O_PATH, 0); err == nil {
			var st unix.Stat_t
			_ = unix.Fstat(int(f.Fd()), &st) // cannot fail for an open file
			p.inodeOfPath = st.Ino
			_ = f.Close()
		}
	}
	return p.inodeOfPath, end
}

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

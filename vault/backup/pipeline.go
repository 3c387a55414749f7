package backup

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"btrmesh/internal/memory"
	"btrmesh/vault/format"
	"btrmesh/vault/tree"
)

const (
	maxSavers        = 4        // goroutines; more would outrun the single reader
	queuedBlobs      = 64       // at most this many small blobs wait for a saver
	queuedDirs       = 4        // directories that wait for their blobs
	largestSmallBlob = 32 << 10 // larger blobs need one of a few reused buffers, which bounds their memory
	ownBuffers       = 1        // of those, the ones that need no loan
	usualBlob        = 4 << 20  // 97% of the blobs that are cut by content fit; a larger buffer is not reused
)

// content is the layout of a file. The IDs of its blobs are valid once pending is done.
type content struct {
	spans   []*tree.Span
	pending sync.WaitGroup
}

func (c *content) add(span tree.Span) *tree.Span {
	c.spans = append(c.spans, &span)
	return &span
}

// directory is a tree blob in the making.
type directory struct {
	path     string
	node     *tree.Node // receives the ID of the blob
	children []child    // sorted by name
}

// child is an entry of a directory: a new node, or else an unchanged one.
type child struct {
	node      *tree.Node
	content   *content // of a new regular file
	unchanged tree.RawNode
}

// blobJob is a data blob that waits to be saved.
type blobJob struct {
	data []byte
	span *tree.Span // receives the ID
	file *content
}

// pipeline saves blobs and directories in the background. Only one goroutine may feed it.
type pipeline struct {
	saver   tree.Saver
	zeros   *tree.Zeros
	blobs   chan blobJob
	dirs    chan *directory
	buffers chan []byte

	// For the goroutine that feeds it.
	budget      *memory.Budget
	loan        memory.Loan // for the buffers beyond ownBuffers
	circulating int         // buffers
}

// runPipeline calls feed, and returns once everything that it submitted is saved or after the first error.
func runPipeline(ctx context.Context, saver tree.Saver, budget *memory.Budget, feed func(context.Context, *pipeline) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	savers := min(runtime.GOMAXPROCS(0), maxSavers)
	p := &pipeline{
		saver: saver, zeros: tree.NewZeros(saver), budget: budget,
		blobs: make(chan blobJob, queuedBlobs), dirs: make(chan *directory, queuedDirs), buffers: make(chan []byte, savers+2),
	}
	defer p.loan.Return()
	var running sync.WaitGroup
	for range savers {
		running.Go(func() { p.saveBlobs(ctx, fail) })
	}
	running.Go(func() { p.saveDirectories(ctx, fail) })
	if err := feed(ctx, p); err != nil {
		fail(err)
	}
	close(p.blobs)
	close(p.dirs)
	running.Wait()
	return context.Cause(ctx)
}

// buffer returns an empty buffer of at least size bytes, to be filled and passed to saveBlob.
func (p *pipeline) buffer(ctx context.Context, size int64) ([]byte, error) {
	if size <= largestSmallBlob {
		return make([]byte, 0, size), nil
	}
	for wanted := p.renewLoan(); ; p.circulating-- {
		for ; p.circulating < wanted; p.circulating++ {
			p.buffers <- nil
		}
		select {
		case buffer := <-p.buffers:
			if p.circulating == wanted {
				return slices.Grow(buffer[:0], int(size)), nil
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// renewLoan returns the number of buffers that the pipeline may use now.
func (p *pipeline) renewLoan() int {
	const bytesPerBuffer = 2 * usualBlob // a blob and its sealed form
	p.loan.Return()
	var isGranted bool
	p.loan, isGranted = p.budget.Borrow(int64(cap(p.buffers)-ownBuffers) * bytesPerBuffer)
	if !isGranted {
		return ownBuffers
	}
	return cap(p.buffers)
}

// saveBlob appends a blob to a file. It takes ownership of data, which must come from buffer.
func (p *pipeline) saveBlob(ctx context.Context, file *content, offset int64, data []byte) error {
	span := file.add(tree.Span{Offset: offset, Length: int64(len(data))})
	file.pending.Add(1)
	p.blobs <- blobJob{data: data, span: span, file: file} // the savers drain the queue even after an error
	return context.Cause(ctx)
}

// saveDirectory queues a directory. Those in it must have been queued before.
func (p *pipeline) saveDirectory(ctx context.Context, dir *directory) error {
	select {
	case p.dirs <- dir:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p *pipeline) saveBlobs(ctx context.Context, fail context.CancelCauseFunc) {
	for job := range p.blobs {
		if ctx.Err() == nil {
			id, err := p.saver.Save(ctx, format.DataBlob, job.data)
			if err != nil {
				fail(err)
			}
			job.span.Blob = id
		}
		job.file.pending.Done()
		switch size := cap(job.data); {
		case size > usualBlob:
			p.buffers <- nil
		case size > largestSmallBlob:
			p.buffers <- job.data
		}
	}
}

func (p *pipeline) saveDirectories(ctx context.Context, fail context.CancelCauseFunc) {
	var encoder tree.Encoder
	for dir := range p.dirs {
		if err := p.encode(ctx, &encoder, dir); err != nil {
			fail(fmt.Errorf("store the directory %.200q: %w", dir.path, err))
			return
		}
		id, err := p.saver.Save(ctx, format.TreeBlob, encoder.Finish())
		if err != nil {
			fail(err)
			return
		}
		dir.node.Subtree = id
	}
}

func (p *pipeline) encode(ctx context.Context, encoder *tree.Encoder, dir *directory) error {
	for _, c := range dir.children {
		if err := p.encodeChild(ctx, encoder, c); err != nil {
			return err
		}
	}
	return nil
}

func (p *pipeline) encodeChild(ctx context.Context, encoder *tree.Encoder, c child) error {
	if c.node == nil {
		return encoder.AddRaw(c.unchanged)
	}
	if c.content == nil {
		return encoder.Add(c.node)
	}
	c.content.pending.Wait()
	if ctx.Err() != nil { // a blob may lack its ID
		return context.Cause(ctx)
	}
	node := *c.node
	for _, span := range c.content.spans {
		if !span.IsHole {
			node.AppendBlob(span.Blob, int(span.Length))
			continue
		}
		if err := p.zeros.AppendHole(ctx, &node, span.Extent); err != nil {
			return err
		}
	}
	return encoder.Add(&node)
}

package source

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
	"btrmesh/stream/transfer"
)

// group is the runs of one share that start together. Targets that
// need the same send stream share it. It is safe for concurrent use.
type group struct {
	svc   *Service
	sends sync.WaitGroup

	mu        sync.Mutex
	awaited   map[*sending]bool // runs that may still subscribe to a stream
	all       chan struct{}     // closed when awaited is empty
	transfers map[streamKey]*multicast
}

// streamKey identifies a send stream. Streams with equal keys have the same bytes.
type streamKey struct {
	snapshot, parent btrfs.UUID
	cloneSource      btrfs.UUID
	version          uint32
	from             string
	delta            bool
	flags            btrfs.FlagScope
}

func newGroup(svc *Service) *group {
	return &group{
		svc: svc, awaited: map[*sending]bool{}, all: make(chan struct{}), transfers: map[streamKey]*multicast{},
	}
}

// ready stops the group from waiting for s, which has subscribed to a stream or never will. It
// may be called repeatedly.
func (g *group) ready(s *sending) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.awaited[s] {
		return
	}
	delete(g.awaited, s)
	if len(g.awaited) == 0 {
		close(g.all)
	}
}

// join returns the multicast for r and starts it if necessary, so that the estimate is made
// while the target is asked. The caller must call leave. Cancelling ctx does not stop the
// multicast.
func (g *group) join(ctx context.Context, s *sending, r btrfs.SendRequest) *multicast {
	g.mu.Lock()
	defer g.mu.Unlock()
	key := streamKey{
		snapshot: r.Snapshot, parent: r.Parent, cloneSource: r.CloneSource, version: r.Version, from: r.From.String(), delta: r.Delta != nil,
		flags: r.Flags,
	}
	t := g.transfers[key]
	if t == nil || t.flowing {
		ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
		t = &multicast{
			group: g, request: r, feed: transfer.NewFeed(g.svc.Log), cancel: cancel, measured: make(chan struct{}),
			followed: make(chan struct{}), over: make(chan struct{}),
		}
		if key.delta {
			t.request.Delta = &t.delta // r may come from another multicast
		}
		g.transfers[key] = t
		from := g.svc.Pools.Of(s.task.Pool, s.task.PoolName)
		g.sends.Go(func() { t.run(ctx, from) })
	}
	t.members++
	return t
}

// follow subscribes the target of s, which has accepted the run, to t. If t has already sent
// data, it joins and returns a new multicast.
func (g *group) follow(ctx context.Context, s *sending, t *multicast) (*multicast, error) {
	defer g.ready(s)
	for {
		g.mu.Lock()
		late, err := t.flowing && t.err == nil, t.err
		if !late && err == nil {
			if t.tasks = append(t.tasks, s.task.Name); len(t.tasks) == 1 {
				close(t.followed)
			}
			err = s.out.Follow(t.feed)
		}
		g.mu.Unlock()
		if !late {
			return t, err
		}
		t.leave()
		t = g.join(ctx, s, t.request)
	}
}

// multicast delivers one send stream to the targets of one or more runs. A run can leave
// without affecting the others. It stops when the last one leaves.
type multicast struct {
	group    *group
	request  btrfs.SendRequest
	delta    btrfs.DeltaReport
	feed     *transfer.Feed
	cancel   context.CancelCauseFunc
	estimate atomic.Int64 // bytes of the stream; 0: not known
	surveyor atomic.Pointer[flagSurveyor]
	measured chan struct{} // closed when the estimate is known, or will not be
	followed chan struct{} // closed when the first run subscribes
	over     chan struct{} // closed when sending has ended

	// Guarded by group.mu.
	members int      // runs that joined and have not left
	tasks   []string // tasks that have subscribed
	flowing bool     // it is too late to subscribe
	err     error    // why the stream failed
}

// groupWait limits how long a stream waits for the other runs of its group, whose targets
// may be unreachable.
const groupWait = 2 * time.Second

// ErrNoSubscribers cancels a stream that all of its runs have left.
var ErrNoSubscribers = errors.New("all runs have left the stream")

func (t *multicast) run(ctx context.Context, from pools.View) {
	defer close(t.over)
	defer t.cancel(nil)
	if err := t.send(ctx, from); err != nil {
		t.group.mu.Lock()
		t.flowing, t.err = true, err
		t.group.mu.Unlock()
		t.feed.Abort(err)
	}
}

// send produces the stream. It opens the pool itself, because it may outlive the run that
// started it.
func (t *multicast) send(ctx context.Context, from pools.View) error {
	pool, leave, err := t.group.svc.Pools.Use(ctx, from, t.cancel)
	if err != nil {
		return err
	}
	defer leave()
	p, err := pool.Plan(ctx, t.request)
	if err != nil {
		return err
	}
	defer p.Close() //nolint:errcheck // opened for reading
	if surveyor, ok := p.(flagSurveyor); ok {
		t.surveyor.Store(&surveyor)
	}
	var beside sync.WaitGroup
	defer beside.Wait()
	measuring, stop := context.WithCancel(ctx)
	defer stop()
	beside.Go(func() { t.measure(measuring, p) })
	if _, err := p.WriteTo(ctx, &delayedWriter{Writer: t.feed, wait: func() { t.gather(ctx) }}); err != nil {
		return err
	}
	if err := t.delta.ParentErr; err != nil {
		t.group.svc.Log.Warn("previous version of a file is unreadable; sent plain data", "err", err)
	}
	return t.feed.End()
}

// measure estimates the size of the stream while it is being sent.
func (t *multicast) measure(ctx context.Context, p btrfs.Plan) {
	defer close(t.measured)
	n, err := p.Bytes(ctx)
	if err != nil && ctx.Err() == nil {
		t.group.svc.Log.Warn("stream not estimated", "err", err)
	}
	t.estimate.Store(n)
}

// gather waits for the runs of the group, before the first byte goes out.
func (t *multicast) gather(ctx context.Context) {
	select {
	case <-t.followed:
	case <-ctx.Done():
	}
	select {
	case <-t.group.all:
	case <-ctx.Done():
	case <-time.After(groupWait):
	}
	t.group.mu.Lock()
	defer t.group.mu.Unlock()
	t.flowing = true
}

// delayedWriter calls wait before its first write.
type delayedWriter struct {
	io.Writer
	wait func()
}

func (g *delayedWriter) Write(p []byte) (int, error) {
	if g.wait != nil {
		g.wait()
		g.wait = nil
	}
	return g.Writer.Write(p)
}

// others returns the other tasks that receive this stream, or nil before it starts.
func (t *multicast) others(than string) []string {
	t.group.mu.Lock()
	defer t.group.mu.Unlock()
	if !t.flowing {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(t.tasks), func(task string) bool { return task == than })
	slices.Sort(others)
	return others
}

// leave must be called once by each run that joined. The last call stops the stream and waits
// for it, so that the snapshot can be deleted.
func (t *multicast) leave() {
	t.group.mu.Lock()
	t.members--
	last := t.members == 0
	t.flowing = t.flowing || last // a later run starts a new stream
	t.group.mu.Unlock()
	if last {
		t.cancel(ErrNoSubscribers)
		<-t.over
	}
}

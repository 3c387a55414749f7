package meshtest

import (
	"context"
	"sync"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/test/support/s3test"
)

// Hang blocks the probes, listings and transfers of the volume until resume is called. As with a real disk, opening it
// still works.
func (v *Volume) Hang() (resume func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	hung := make(chan struct{})
	v.hung = hung
	return sync.OnceFunc(func() { close(hung) })
}

// awaitResponse blocks like a system call, which no context ends.
func (v *Volume) awaitResponse() {
	v.mu.Lock()
	hung := v.hung
	v.mu.Unlock()
	if hung != nil {
		<-hung
	}
}

// Replicas implements pools.Replicas.
func (t slowTarget) Replicas(ctx context.Context) ([]receive.Replica, error) {
	t.v.awaitResponse()
	return t.Fake.Replicas(ctx)
}

// Find implements pools.Replicas.
func (t slowTarget) Find(ctx context.Context, source, share string) (receive.Replica, bool, error) {
	t.v.awaitResponse()
	return t.Fake.Find(ctx, source, share)
}

// StartBucket starts the S3 server of the cluster.
func (f *Cluster) StartBucket(options s3test.Options) *s3test.Fake {
	server := s3test.StartInMemory(f.T, options)
	f.bucket.Store(server)
	return server
}

// Starve delays each liveness poll of m by lag, which is how a daemon notices a lack of CPU time. Zero ends that.
func (m *Member) Starve(lag time.Duration) { m.lag.Store(int64(lag)) }

func (m *Member) delayPolls() {
	looked := m.Peers.Looked
	m.Peers.Looked = func() {
		looked()
		time.Sleep(time.Duration(m.lag.Load()))
	}
}

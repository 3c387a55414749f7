// Package s3 stores a vault in an S3 bucket, and recovers it from the bucket's versions.
package s3

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"btrmesh/vault/backend"
)

// DefaultPatience is how long a new Bucket retries a request after its first temporary failure.
const DefaultPatience = 3 * time.Minute

// Bucket is a backend.Backend in an existing S3 bucket. It never creates or configures the bucket.
type Bucket struct {
	location    Location
	credentials Credentials
	client      *minio.Core
	connections *http.Transport
	patience    time.Duration
}

var _ backend.Backend = (*Bucket)(nil)

// Dialer opens a connection, like net.Dialer.DialContext.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

// New returns the backend for a location. It does no I/O, and never looks for other credentials. dial and trust may be nil.
func New(location Location, login Credentials, dial Dialer, trust *tls.Config) (*Bucket, error) {
	if login.reveal == nil {
		return nil, errors.New("an S3 vault needs credentials")
	}
	keys := login.reveal()
	connections := newConnections(dial, trust)
	client, err := minio.NewCore(location.Host, &minio.Options{
		Creds:        credentials.NewStaticV4(keys.accessKey, keys.secretKey, keys.token),
		Secure:       !location.PlainHTTP,
		Region:       keys.region,
		BucketLookup: keys.lookup,
		Transport:    transport{connections},
		MaxRetries:   1, // minio-go retries neither a body that was cut off nor for a given time
	})
	if err != nil {
		return nil, fmt.Errorf("set up the S3 client: %w", err)
	}
	return &Bucket{location: location, credentials: login, client: client, connections: connections, patience: DefaultPatience}, nil
}

// WithPatience returns a Bucket that retries each request for at most d after its first failure. It shares the
// connections of b.
func (b *Bucket) WithPatience(d time.Duration) *Bucket {
	other := *b
	other.patience = d
	return &other
}

// Close releases idle connections. The Bucket remains usable.
func (b *Bucket) Close() error {
	b.connections.CloseIdleConnections()
	return nil
}

// Save implements backend.Backend with one request.
func (b *Bucket) Save(ctx context.Context, h backend.Handle, content []byte) error {
	_, err := b.put(ctx, h.Path(), content)
	return err
}

// Load implements backend.Backend.
func (b *Bucket) Load(ctx context.Context, h backend.Handle, offset int64, buf []byte) error {
	return b.read(ctx, object{path: h.Path()}, offset, buf)
}

// Size implements backend.Backend.
func (b *Bucket) Size(ctx context.Context, h backend.Handle) (int64, error) {
	info, err := b.stat(ctx, object{path: h.Path()})
	return info.Size, err
}

// List implements backend.Backend. It omits objects that are not named like the files of a vault.
func (b *Bucket) List(ctx context.Context, kind backend.Kind, visit func(backend.Info) error) error {
	return b.list(ctx, kind, currentObjects, func(h backend.Handle, info minio.ObjectInfo) error {
		return visit(backend.Info{Name: h.Name, Size: info.Size})
	})
}

// Remove implements backend.Backend. In a versioned bucket, it adds a delete marker.
func (b *Bucket) Remove(ctx context.Context, h backend.Handle) error {
	return b.remove(ctx, h.Path(), minio.RemoveObjectOptions{})
}

// Package sftp stores a vault on an SSH server, in restic's layout.
//
// A Client has one connection, because providers limit their number. It connects on demand, repeats an operation whose
// connection was lost, and hangs up on a server that is silent or no longer needed.
//
// The library's calls take no context. A cancelled operation is therefore abandoned, and shares no memory with its caller.
package sftp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"sync/atomic"
	"time"

	"github.com/pkg/sftp"

	"btrmesh/vault/backend"
)

const (
	defaultPatience   = 5 * time.Minute
	defaultQuietLimit = 2 * time.Minute
	// maxRefusals limits the attempts at an operation that the server answers with an unspecific failure.
	maxRefusals = 3
	// loginPause is how long a refused login is not repeated. fail2ban's default bans a client after 5 failures in ten
	// minutes, and one login with a password can count as two.
	loginPause = 15 * time.Minute
)

var errClosed = fmt.Errorf("%w: the client is closed", backend.ErrUnavailable)

// Config says how to reach a vault.
type Config struct {
	Location Location
	HostKey  HostKey
	Login    Login
	Spare    *Spare                                                               // may be nil
	Dial     func(ctx context.Context, network, address string) (net.Conn, error) // nil: directly

	quietLimit time.Duration // after which a stalled or idle connection is closed; 0: the default
}

// Client is a backend.Disk on an SSH server.
//
// The mount point of an unmounted disk looks like an empty directory. A file therefore counts as missing only if the
// directory has a config file or a keys directory; otherwise the error is ErrNoVault.
type Client struct {
	*link
	patience time.Duration
}

var _ backend.Disk = (*Client)(nil)

// link is the state that a Client shares with those of WithPatience.
type link struct {
	config Config
	latest atomic.Pointer[connection] // nil before the first login; it may have ended

	refusedAt atomic.Pointer[time.Time] // of the last login, if the server refused it

	// Turns, which are held across I/O.
	reserving  chan struct{}
	connecting chan struct{}

	// Guarded by connecting.
	isClosed   bool
	loginErr   error // of the last attempt
	loginEnded time.Time
}

// New returns a Client. It does no I/O.
func New(config Config) *Client {
	if config.Dial == nil {
		config.Dial = new(net.Dialer).DialContext
	}
	config.quietLimit = cmp.Or(config.quietLimit, defaultQuietLimit)
	return &Client{&link{config: config, reserving: make(chan struct{}, 1), connecting: make(chan struct{}, 1)}, defaultPatience}
}

// WithPatience returns a Client on the same connection that repeats a failed operation for only so long.
func (c *Client) WithPatience(patience time.Duration) *Client { return &Client{c.link, patience} }

// HostKey returns the key of the server. After a login, it has its type.
func (l *link) HostKey() HostKey {
	if c := l.latest.Load(); c != nil {
		return c.hostKey
	}
	return l.config.HostKey
}

// PublicKey is that of the Login.
func (l *link) PublicKey() string { return l.config.Login.PublicKey() }

// LacksSync reports whether the server of the last login cannot flush files to its disk. Saves are then not durable.
func (l *link) LacksSync() bool {
	c := l.latest.Load()
	return c != nil && !c.channels[0].has(fsyncExtension)
}

// RetryLogin lets the next operation log in, even if the server has just refused that. It does no I/O.
func (l *link) RetryLogin() { l.refusedAt.Store(nil) }

func (l *link) isLoginPaused() bool {
	refusedAt := l.refusedAt.Load()
	return refusedAt != nil && time.Since(*refusedAt) < loginPause
}

// Close ends the connection and waits for the abandoned operations, or leaves the connection to Config.Spare.
func (l *link) Close() error {
	l.connecting <- struct{}{}
	defer func() { <-l.connecting }()
	if c := l.latest.Load(); c != nil && !l.isClosed {
		l.config.Spare.put(c, l.config)
	}
	l.isClosed = true
	return nil
}

func await(ctx context.Context, turn chan struct{}) (done func(), err error) {
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// connected returns a connection for a caller that has waited for its turn since a time. Callers share the failure of a
// login for which they have waited, and a refusal for loginPause, because servers ban a client after a few.
func (l *link) connected(ctx context.Context, since time.Time) (*connection, error) {
	switch c := l.latest.Load(); {
	case l.isClosed:
		return nil, errClosed
	case c != nil && c.failure() == nil:
		return c, nil
	case l.loginErr != nil && (l.loginEnded.After(since) || l.isLoginPaused()):
		return nil, l.loginErr
	}
	config := l.config
	config.HostKey = l.HostKey()
	if ended := l.latest.Load(); ended != nil {
		ended.close()
	}
	if c := config.Spare.take(config); c != nil {
		l.latest.Store(c)
		return c, nil
	}
	c, err := connect(ctx, config)
	if ctx.Err() == nil {
		l.loginErr = err
		l.loginEnded = time.Now()
	}
	if ctx.Err() == nil && errors.Is(err, ErrLoginRefused) {
		l.refusedAt.Store(new(time.Now()))
	}
	if err != nil {
		return nil, err
	}
	l.latest.Store(c)
	c.workers.Go(func() { c.watch(config.quietLimit) })
	return c, nil
}

// attempt runs an operation once. If ctx ends, the operation may still be running.
func (l *link) attempt(ctx context.Context, operation func(*session) error) error {
	began := time.Now()
	done, err := await(ctx, l.connecting)
	if err != nil {
		return err
	}
	c, err := l.connected(ctx, began)
	if err != nil {
		done()
		return err
	}
	ch := c.leastBusy()
	ch.begin()
	result := make(chan error, 1)
	c.unanswered.Add(1)
	c.workers.Go(func() { ch.run(operation, result) })
	done()
	select {
	case err := <-result:
		c.unanswered.Add(-1)
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// do repeats an idempotent operation on a file until its result is final. The caller may use the variables that the
// operation sets only after a success.
func (c *Client) do(ctx context.Context, name string, operation func(*session) error) error {
	pauses := backend.Backoff{Patience: c.patience}
	refusals := 0
	for ctx.Err() == nil {
		err := c.attempt(ctx, operation)
		switch {
		case err == nil, isFinal(err):
			return err
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, errShort):
			return fmt.Errorf("%s: %w", name, err)
		case errors.Is(err, fs.ErrPermission) && !errors.As(err, new(*net.OpError)):
			return fmt.Errorf("%w: %s lacks the permission for %s", backend.ErrDenied, c.config.Location.User, name)
		case isRefusal(err):
			refusals++
			err = fmt.Errorf("%s: %w", name, err)
		}
		if givesUp := refusals == maxRefusals || !pauses.Wait(ctx); givesUp && ctx.Err() == nil {
			// The cause is not wrapped, because its io.ErrUnexpectedEOF would mean a damaged file.
			return fmt.Errorf("%w: %s: %s", backend.ErrUnavailable, c.config.Location.Host, err.Error())
		}
	}
	return ctx.Err()
}

// isFinal reports whether err wraps an error of package backend.
func isFinal(err error) bool {
	return errors.Is(err, backend.ErrUnavailable) || errors.Is(err, backend.ErrDenied) || errors.Is(err, backend.ErrFull) ||
		errors.Is(err, backend.ErrReadOnly)
}

// isRefusal reports whether the server has answered with a failure other than a missing file or permission.
func isRefusal(err error) bool { return errors.As(err, new(*sftp.StatusError)) }

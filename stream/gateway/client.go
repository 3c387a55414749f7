package gateway

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
)

// maxAnswering limits the calls that an appliance answers at once, because the gateway is not trusted to.
const maxAnswering = 32

// Client uses gateways. It is safe for concurrent use.
type Client struct {
	// Identity is the key that gateways see.
	Identity *certs.Identity
	// Connect completes a TLS handshake over TCP with one of the addresses.
	Connect func(ctx context.Context, addresses []string, config *tls.Config) (Conn, error)
}

// Pipe is a connection to another appliance through a gateway. It is neither encrypted nor authenticated.
type Pipe struct {
	Conn    net.Conn
	Gateway certs.ID
}

// Enroll asks the gateway that made an invite to admit this appliance, and returns the gateway's ID.
func (cl Client) Enroll(ctx context.Context, address string, invite certs.Invite) (certs.ID, error) {
	c, err := cl.request(ctx, []string{address}, invite.Inviter, request{opEnroll, invite.Key()})
	if err != nil {
		return certs.ID{}, err
	}
	c.close()
	return c.Peer, nil
}

// Call returns a pipe to a registered appliance that has listed this client's key.
func (cl Client) Call(ctx context.Context, via Route, callee Prefix) (Pipe, error) {
	r := request{operation: opCall}
	copy(r.argument[:], callee[:])
	return cl.openPipe(ctx, via, r)
}

func (cl Client) openPipe(ctx context.Context, via Route, r request) (Pipe, error) {
	c, err := cl.request(ctx, via.Addresses, via.ID.Prefix(), r)
	if err != nil {
		return Pipe{}, err
	}
	if _, err := c.Raw.Write([]byte{leaveTLS}); err != nil {
		c.close()
		return Pipe{}, fmt.Errorf("open pipe: %w", err)
	}
	if err := c.Raw.SetDeadline(time.Time{}); err != nil {
		c.close()
		return Pipe{}, fmt.Errorf("open pipe: %w", err)
	}
	return Pipe{Conn: c.Raw, Gateway: c.Peer}, nil
}

// request returns a connection on which the gateway has accepted r. The connection still has a deadline.
func (cl Client) request(ctx context.Context, addresses []string, gateway Prefix, r request) (Conn, error) {
	c, err := cl.Connect(ctx, addresses, cl.Identity.GatewayClient(gateway))
	if err != nil {
		return Conn{}, err
	}
	defer c.bind(ctx)()
	if err := exchange(c, r); err != nil {
		c.close()
		if ctx.Err() != nil {
			return Conn{}, context.Cause(ctx)
		}
		return Conn{}, err
	}
	return c, nil
}

func exchange(c Conn, r request) error {
	if err := c.Raw.SetDeadline(time.Now().Add(ringTimeout + requestTimeout)); err != nil {
		return err
	}
	if err := r.write(c.TLS); err != nil {
		return fmt.Errorf("send request: %w", err)
	}
	return readStatus(c.TLS)
}

// Callee is an appliance's side of a registration.
type Callee struct {
	Callers    func() []certs.ID // the keys that may call
	Changed    <-chan struct{}   // signals that Callers has a new result
	Registered func()            // called once the gateway passes calls on
	Accept     func(Pipe)        // takes ownership of the pipe, and must not block
}

// Register answers the calls that arrive at a gateway. It returns the reason why the registration ended.
func (cl Client) Register(ctx context.Context, at Route, callee Callee) error {
	c, err := cl.request(ctx, at.Addresses, at.ID.Prefix(), request{operation: opRegister})
	if err != nil {
		return err
	}
	defer c.close()
	parts, ctx := errgroup.WithContext(ctx)
	defer c.bind(ctx)()
	if err := writeCallers(c.TLS, callee.Callers()); err != nil {
		return err
	}
	if err := readStatus(c.TLS); err != nil {
		return err
	}
	if err := c.Raw.SetDeadline(time.Time{}); err != nil {
		return err
	}
	callee.Registered()

	// Calls are answered at the address that worked, because a name may stand for several machines.
	reached := Route{ID: c.Peer, Addresses: []string{c.Raw.RemoteAddr().String()}}
	parts.Go(func() error { return cl.answerCalls(ctx, c, reached, callee.Accept) })
	parts.Go(func() error { return sendChanges(ctx, c, callee) })
	return parts.Wait()
}

func sendChanges(ctx context.Context, c Conn, callee Callee) error {
	for {
		select {
		case <-callee.Changed:
			if err := writeCallers(c.TLS, callee.Callers()); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// answerCalls opens a pipe for each ring until the registration ends.
func (cl Client) answerCalls(ctx context.Context, c Conn, via Route, accept func(Pipe)) error {
	ctx, cancel := context.WithCancel(ctx)
	var answers errgroup.Group
	answers.SetLimit(maxAnswering)
	defer answers.Wait() //nolint:errcheck // the goroutines return no errors
	defer cancel()
	for {
		var t token
		if _, err := io.ReadFull(c.TLS, t[:]); err != nil {
			return fmt.Errorf("the connection to the gateway ended: %w", err)
		}
		answers.Go(func() error {
			if pipe, err := cl.openPipe(ctx, via, request{opAnswer, t}); err == nil { // the caller reports a failure
				accept(pipe)
			}
			return nil
		})
	}
}

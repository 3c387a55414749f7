package sftp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"btrmesh/vault/backend"
)

const (
	// loginLimit allows for a server that must first wake its disks.
	loginLimit = 45 * time.Second
	// maxChannels raises the speed over a long distance, because SSH lets each channel have only 2 MiB in flight. OpenSSH also
	// serves the requests of a channel in turn, so that one fsync would delay all others.
	maxChannels = 4
)

// connection is an SSH connection with at least one channel. The failure of any channel ends it.
type connection struct {
	socket   net.Conn
	hostKey  HostKey
	channels []*channel

	workers    sync.WaitGroup
	unanswered atomic.Int32 // operations that are running or were abandoned

	ending sync.Once
	ended  chan struct{}
	cause  error // set before ended is closed
}

// connect logs in. If only the fingerprint of the host key is known, it asks for one type of key after another.
func connect(ctx context.Context, config Config) (*connection, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, loginLimit, errSilent)
	defer cancel()
	expected := config.HostKey
	isSearch := expected.Fingerprint != "" && expected.Type == ""
	var firstMismatch error
	var seenTypes []string
	for range keyTypes {
		c, err := connectWith(ctx, config, expected.algorithms(seenTypes))
		if errors.As(err, new(*ssh.AlgorithmNegotiationError)) {
			return nil, cmp.Or(firstMismatch, fmt.Errorf("%w: %w", backend.ErrUnavailable, err))
		}
		mismatch, isMismatch := errors.AsType[*HostKeyError](err)
		if !isMismatch {
			return c, err
		}
		firstMismatch = cmp.Or(firstMismatch, error(mismatch))
		if !isSearch {
			break
		}
		seenTypes = append(seenTypes, mismatch.Seen.Type)
	}
	return nil, firstMismatch
}

func connectWith(ctx context.Context, config Config, hostKeyAlgorithms []string) (*connection, error) {
	socket, err := config.Dial(ctx, "tcp", config.Location.Address())
	if err != nil {
		return nil, err
	}
	c := &connection{socket: socket, ended: make(chan struct{})}
	defer context.AfterFunc(ctx, func() { c.end(context.Cause(ctx)) })()
	client, err := c.logIn(config, hostKeyAlgorithms)
	if err == nil {
		err = c.openChannels(client)
	}
	if err != nil {
		c.end(err)
		return nil, c.cause
	}
	return c, nil
}

func (c *connection) logIn(config Config, hostKeyAlgorithms []string) (*ssh.Client, error) {
	at := config.Location
	var first sync.Once // each later key exchange verifies the key again
	verify := func(_ string, _ net.Addr, key ssh.PublicKey) error {
		seen := HostKey{Fingerprint: ssh.FingerprintSHA256(key), Type: key.Type()}
		if seen.Fingerprint != config.HostKey.Fingerprint {
			return &HostKeyError{Host: at.Host, Expected: config.HostKey, Seen: seen}
		}
		first.Do(func() { c.hostKey = seen })
		return nil
	}
	socket := &greetedConn{Conn: c.socket}
	secure, channels, requests, err := ssh.NewClientConn(socket, at.Address(), &ssh.ClientConfig{
		User: at.User, Auth: config.Login.methods(), HostKeyCallback: verify, HostKeyAlgorithms: hostKeyAlgorithms,
	})
	if err != nil && isRefusedLogin(err) {
		refusal := ErrLoginRefused
		if socket.isProFTPD() {
			refusal = ErrProFTPDLoginRefused
		}
		return nil, fmt.Errorf("%w: %s does not accept the login of %s", refusal, at.Host, at.User)
	}
	if isHangUp(err) {
		return nil, fmt.Errorf("%w (%w)", errHungUp, err)
	}
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(secure, channels, requests), nil
}

var errHungUp = errors.New("the server hung up before the login; after refused logins it may block this machine, so wait a few minutes")

func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// isRefusedLogin goes by the text, because package ssh has no type for these errors. Message 51 is SSH_MSG_USERAUTH_FAILURE.
func isRefusedLogin(err error) bool {
	return mentions(err, "unable to authenticate", "unexpected message type 51", "too many authentication failures")
}

func mentions(err error, phrases ...string) bool {
	text := strings.ToLower(err.Error())
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(text, phrase) })
}

// channelsFor returns how many channels are safe with a server. ProFTPD accepts several, but mixes up their requests.
func channelsFor(serverVersion string) int {
	if strings.HasPrefix(serverVersion, "SSH-2.0-OpenSSH") {
		return maxChannels
	}
	return 1
}

// openChannels opens as many channels as are safe, or as the server allows.
func (c *connection) openChannels(client *ssh.Client) error {
	channels := make([]*channel, channelsFor(string(client.ServerVersion())))
	failures := make([]error, len(channels))
	var opening sync.WaitGroup
	for i := range channels {
		opening.Go(func() { channels[i], failures[i] = openChannel(c, client) })
	}
	opening.Wait()
	c.channels = slices.DeleteFunc(channels, func(ch *channel) bool { return ch == nil })
	if len(c.channels) == 0 {
		return fmt.Errorf("the login works, but SFTP does not start; it may be turned off for this account: %w", failures[0])
	}
	return nil
}

// isLocal reports whether the server has an address of this machine. It may still be a tunnel to another.
func (c *connection) isLocal() bool {
	own, isOwnTCP := c.socket.LocalAddr().(*net.TCPAddr)
	server, isServerTCP := c.socket.RemoteAddr().(*net.TCPAddr)
	return isOwnTCP && isServerTCP && (server.IP.IsLoopback() || server.IP.Equal(own.IP))
}

// leastBusy returns the channel with the fewest operations.
func (c *connection) leastBusy() *channel {
	return slices.MinFunc(c.channels, func(a, b *channel) int { return cmp.Compare(a.operations.Load(), b.operations.Load()) })
}

// end closes the connection, which fails all of its requests. The first cause counts.
func (c *connection) end(cause error) {
	c.ending.Do(func() {
		c.cause = cause
		close(c.ended)
		_ = c.socket.Close() // package ssh may have closed it
	})
}

// close ends the connection, and waits for its operations.
func (c *connection) close() {
	c.end(errClosed)
	c.workers.Wait()
}

// failure returns why the connection has ended, or nil.
func (c *connection) failure() error {
	select {
	case <-c.ended:
		return c.cause
	default:
		return nil
	}
}

// watch ends the connection when a channel stalls, or when all are idle. It returns once the connection has ended.
// SSH's keep-alives would not do, because a server answers them while its disk hangs.
func (c *connection) watch(limit time.Duration) {
	const checksPerLimit = 8
	for {
		select {
		case <-c.ended:
			return
		case <-time.After(limit / checksPerLimit):
		}
		isIdle := true
		for _, ch := range c.channels {
			isBusy := ch.operations.Load() > 0
			isQuiet := time.Since(*ch.activeAt.Load()) >= limit
			if isBusy && isQuiet {
				c.end(errSilent)
			}
			isIdle = isIdle && isQuiet
		}
		if isIdle {
			c.end(errLost)
		}
	}
}

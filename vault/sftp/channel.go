package sftp

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
)

// The extensions of the protocol, each of which a server may lack.
const (
	fsyncExtension  = "fsync@openssh.com"
	renameExtension = "posix-rename@openssh.com"
	spaceExtension  = "statvfs@openssh.com"
)

var (
	errLost   = errors.New("the connection was lost")
	errSilent = errors.New("the server does not answer")
)

// channel is one SFTP session of a connection.
type channel struct {
	*sftp.Client
	connection *connection

	operations atomic.Int32              // in progress
	activeAt   atomic.Pointer[time.Time] // the last answer, or the end of an idle time
	isBroken   atomic.Bool
}

func openChannel(c *connection, client *ssh.Client) (*channel, error) {
	session, err := client.NewSession()
	if err != nil {
		return nil, err
	}
	requests, err := session.StdinPipe()
	if err != nil {
		return nil, err
	}
	answers, err := session.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := session.RequestSubsystem("sftp"); err != nil {
		return nil, err
	}
	ch := &channel{connection: c}
	p := pipe{ch, answers, requests}
	if ch.Client, err = sftp.NewClientPipe(p, p); err != nil {
		return nil, err
	}
	return ch, nil
}

func (ch *channel) has(extension string) bool {
	_, found := ch.HasExtension(extension)
	return found
}

// begin counts an operation, for which the caller must then call run.
func (ch *channel) begin() {
	if ch.operations.Load() == 0 {
		ch.activeAt.Store(new(time.Now()))
	}
	ch.operations.Add(1)
}

// run sends the result of an operation, and then waits for the work that the operation has left behind.
func (ch *channel) run(operation func(*session) error, result chan<- error) {
	defer ch.operations.Add(-1)
	s := &session{channel: ch}
	defer s.background.Wait()
	err := recovering(func() error { return operation(s) })
	if ch.isBroken.Load() {
		ch.connection.end(errLost)
	}
	if failure := ch.connection.failure(); failure != nil && err != nil {
		err = failure
	}
	result <- err
}

// recovering keeps a faulty server from crashing the daemon. The library returns neither a value nor an error if a server
// answers a query with the status "OK".
func recovering(work func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("invalid answer: %v", cause)
		}
	}()
	return work()
}

// session is a channel in the hands of one operation.
type session struct {
	*channel
	background sync.WaitGroup
}

// start runs work concurrently, which saves round trips. The operation may end without calling wait.
func (s *session) start(work func() error) (wait func() error) {
	result := make(chan error, 1)
	s.background.Go(func() { result <- recovering(work) })
	return func() error { return <-result }
}

// closeInBackground closes a file that was not written, so the result does not matter.
func (s *session) closeInBackground(file io.Closer) { s.start(file.Close) }

// pipe carries the packets of a channel. It never returns io.EOF, which the library would take for the end of a file or a listing.
type pipe struct {
	channel  *channel
	answers  io.Reader
	requests io.WriteCloser
}

func (p pipe) Read(buf []byte) (int, error) {
	n, err := p.answers.Read(buf)
	p.channel.activeAt.Store(new(time.Now()))
	return n, p.check(err)
}

func (p pipe) Write(buf []byte) (int, error) {
	n, err := p.requests.Write(buf)
	return n, p.check(err)
}

// Close is called by the library when it gives up the channel.
func (p pipe) Close() error {
	p.channel.isBroken.Store(true)
	return p.requests.Close()
}

func (p pipe) check(err error) error {
	if err == nil {
		return nil
	}
	p.channel.isBroken.Store(true)
	return errLost
}

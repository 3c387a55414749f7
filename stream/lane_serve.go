package stream

import (
	"errors"
	"io"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// errNoSession means that a data connection names an unknown session, or one that cannot accept it.
var errNoSession = errors.New("no session for this data connection")

// spareLanes is the allowance for data connections that the source has replaced but the target
// still considers open.
const spareLanes = 2

// serveLane reads the rest of a lane header and delivers the chunks that follow to the session it
// names. It returns an error only if no session accepts the lane.
func (e *Endpoint) serveLane(l *link, s *quic.ReceiveStream) error {
	in, err := e.admitLane(l.peer, s)
	if err != nil {
		return err
	}
	_ = s.SetReadDeadline(time.Time{}) // cannot fail
	in.feed(s, func() { s.CancelRead(quic.StreamErrorCode(wire.CodeFailed)) })
	return nil
}

// serveTCPLane is like serveLane for a TCP connection.
func (e *Endpoint) serveTCPLane(c *tcpConn) error {
	in, err := e.admitLane(c.peer, c)
	if errors.Is(err, errNoSession) {
		return errors.Join(err, c.answer(wire.CodeUnknown))
	}
	if err != nil {
		return err
	}
	if err := c.answer(wire.CodeNone); err != nil {
		in.lanes.Add(-1)
		return err
	}
	in.feed(c, c.cut)
	return nil
}

// admitLane reads the session token and returns the session. It returns errNoSession if the session
// does not exist or cannot accept another lane.
func (e *Endpoint) admitLane(peer certs.ID, r io.Reader) (*Inbound, error) {
	var token wire.Bytes16
	if _, err := io.ReadFull(r, token[:]); err != nil {
		return nil, wire.NoEOF(err)
	}
	found, _ := e.sessions.Load(sessionKey{peer, token})
	in, ok := found.(*Inbound)
	if !ok || !in.open.Load() {
		return nil, errNoSession
	}
	if in.lanes.Add(1) > transfer.MaxConns+spareLanes {
		in.lanes.Add(-1)
		return nil, errNoSession
	}
	return in, nil
}

package gateway

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"btrmesh/certs"
)

// After the TLS handshake, the client sends a request and the gateway answers with a status:
//
//	request  u8 operation, 32 bytes of argument
//	status   u8
//
// A registration continues with the client's first list and a second status. Then these messages follow in any order:
//
//	client   u16 count, big endian, and that many IDs: all keys that may call
//	gateway  32 bytes: the token of a call
//
// After a call or an answer, the client leaves TLS by sending one plain byte. The gateway forwards nothing until it
// has that byte from both sides, so that neither TLS layer can read ahead into the other's data.
//
// The protocol's version is part of its name, certs.ALPNGateway.
type request struct {
	operation operation
	argument  [32]byte
}

type operation uint8

const (
	opEnroll   operation = 1 // the argument is the key of an invite
	opRegister operation = 2 // no argument
	opCall     operation = 3 // the argument begins with the prefix of the callee's ID
	opAnswer   operation = 4 // the argument is the token of a call
)

// token identifies a call to the appliance that answers it.
type token [32]byte

// Prefix is the beginning of an ID. It is long enough to authenticate an appliance, and it is all that a code contains.
type Prefix = [16]byte

// MaxCallers is the number of keys that a registration may list.
const MaxCallers = 2048

const (
	requestTimeout = 5 * time.Second // for a request, a status or a list to arrive
	ringTimeout    = 4 * time.Second // for the callee to answer
	leaveTLS       = 0xff
)

// The refusals of a gateway.
var (
	ErrNotAdmitted = errors.New("the gateway has not admitted this appliance")
	// ErrNoCallee covers both causes, so that a stranger cannot find out who is registered.
	ErrNoCallee    = errors.New("the appliance is not connected to the gateway, or does not accept this caller")
	ErrNoAnswer    = errors.New("the appliance did not answer the gateway")
	ErrBusy        = errors.New("the gateway has too many connections")
	ErrBadInvite   = errors.New("the gateway's invite is unknown, used or expired")
	ErrUnsupported = errors.New("the gateway does not know this request")
	ErrFailed      = errors.New("the gateway failed")
)

// statuses gives each status its number. Never reuse one.
var statuses = [...]error{0: nil, 1: ErrNotAdmitted, 2: ErrNoCallee, 3: ErrNoAnswer, 4: ErrBusy, 5: ErrBadInvite, 6: ErrUnsupported, 7: ErrFailed}

// IsRefusal reports whether err is the answer of a gateway, as opposed to a failure to reach it.
func IsRefusal(err error) bool {
	return err != nil && slices.ContainsFunc(statuses[:], func(status error) bool { return errors.Is(err, status) })
}

// Conn is a connection between a gateway and a client whose handshake is complete. TLS must read from Raw without a
// buffer between them.
type Conn struct {
	TLS  *tls.Conn
	Raw  net.Conn
	Peer certs.ID
}

// close does not send a TLS alert, which could block.
func (c Conn) close() { _ = c.Raw.Close() }

// bind closes c when ctx ends, until release is called.
func (c Conn) bind(ctx context.Context) (release func() bool) { return context.AfterFunc(ctx, c.close) }

func (r request) write(w io.Writer) error {
	_, err := w.Write(append([]byte{byte(r.operation)}, r.argument[:]...))
	return err
}

func readRequest(r io.Reader) (request, error) {
	var b [1 + 32]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return request{}, fmt.Errorf("read request: %w", err)
	}
	return request{operation: operation(b[0]), argument: [32]byte(b[1:])}, nil
}

// writeStatus sends the status for result. An error without a status of its own becomes ErrFailed.
func writeStatus(w io.Writer, result error) error {
	for number, status := range statuses {
		if errors.Is(result, status) {
			_, err := w.Write([]byte{byte(number)})
			return err
		}
	}
	return writeStatus(w, ErrFailed)
}

// readStatus returns the refusal that a status stands for, or nil.
func readStatus(r io.Reader) error {
	var b [1]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return fmt.Errorf("read the gateway's answer: %w", err)
	}
	if int(b[0]) >= len(statuses) {
		return fmt.Errorf("%w with status %d", ErrFailed, b[0])
	}
	return statuses[b[0]]
}

func writeCallers(w io.Writer, callers []certs.ID) error {
	if len(callers) > MaxCallers {
		return fmt.Errorf("%d callers exceed the gateway's limit of %d", len(callers), MaxCallers)
	}
	message := binary.BigEndian.AppendUint16(nil, uint16(len(callers)))
	for _, id := range callers {
		message = append(message, id[:]...)
	}
	_, err := w.Write(message)
	return err
}

func readCallers(r io.Reader) (map[certs.ID]bool, error) {
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	count := int(binary.BigEndian.Uint16(head[:]))
	if count > MaxCallers {
		return nil, fmt.Errorf("a list of %d callers exceeds the limit of %d", count, MaxCallers)
	}
	callers := map[certs.ID]bool{}
	for range count {
		var id certs.ID
		if _, err := io.ReadFull(r, id[:]); err != nil {
			return nil, fmt.Errorf("read callers: %w", err)
		}
		callers[id] = true
	}
	return callers, nil
}

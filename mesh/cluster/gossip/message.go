package gossip

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// message is the type byte that starts a memberlist message (see memberlist's net.go).
type message byte

// The accepted message types. All others are dropped: a compressed message (9) can
// expand to 40 MiB, and an encrypted one (10) needs a key that is never configured.
const (
	msgPing         message = 0
	msgIndirectPing message = 1
	msgAck          message = 2
	msgSuspect      message = 3
	msgAlive        message = 4
	msgDead         message = 5
	msgPushPull     message = 6
	msgCompound     message = 7
	msgUser         message = 8
	msgNack         message = 11
	msgCRC          message = 12
	msgError        message = 13
)

// errMessage means that a message was rejected before memberlist could parse it.
var errMessage = errors.New("message refused")

// maxPacketIn limits incoming packets, in bytes. No version sends packets this large.
const maxPacketIn = 2048

// packetAllowed reports whether b, a packet without its mesh prefix, holds an allowed
// message or a compound of allowed messages, optionally wrapped in a checksum.
func packetAllowed(b []byte) bool {
	if len(b) > maxPacketIn {
		return false
	}
	if len(b) > crcOverhead && message(b[0]) == msgCRC {
		b = b[crcOverhead:]
	}
	if len(b) > 1 && message(b[0]) == msgCompound {
		return partsAllowed(b[1], b[2:])
	}
	return singleAllowed(b)
}

// isProbe reports whether an outgoing packet starts with a ping. Broadcasts may follow it in a compound.
func isProbe(b []byte) bool {
	if len(b) > crcOverhead && message(b[0]) == msgCRC {
		b = b[crcOverhead:]
	}
	if len(b) > 1 && message(b[0]) == msgCompound {
		b = b[min(2+2*int(b[1]), len(b)):]
	}
	return len(b) > 0 && message(b[0]) == msgPing
}

// partsAllowed checks the body of a compound message: n u16 lengths followed by n
// parts. Unlike memberlist, it rejects a truncated compound.
func partsAllowed(n byte, b []byte) bool {
	if len(b) < 2*int(n) {
		return false
	}
	sizes, rest := b[:2*int(n)], b[2*int(n):]
	for ; len(sizes) > 0; sizes = sizes[2:] {
		size := int(binary.BigEndian.Uint16(sizes))
		if size > len(rest) || !singleAllowed(rest[:size]) {
			return false
		}
		rest = rest[size:]
	}
	return true
}

func singleAllowed(b []byte) bool {
	return len(b) > 0 && slices.Contains(packetMessages, message(b[0]))
}

const (
	maxNodes         = 4096    // members per state exchange
	maxNodeSize      = 1 << 10 // bytes per member; name, metadata and field names take 800
	maxUserState     = 256     // bytes from LocalState, with room for later versions
	userStateVersion = 1
	maxStreamMessage = 1 << 10 // bytes of any other message on a stream
	maxHeader        = 44      // bytes in the longest stateHeader; any state is longer, as it lists its sender
)

var (
	packetMessages = []message{msgPing, msgIndirectPing, msgAck, msgSuspect, msgAlive, msgDead, msgUser, msgNack}
	requests       = []message{msgPing, msgPushPull}
	replies        = []message{msgAck, msgPushPull, msgError}
)

// stateHeader is memberlist's pushPullHeader.
type stateHeader struct {
	Nodes, UserStateLen int
	Join                bool
}

// streamLimit peeks at the first message of a stream and returns the total number of
// bytes that memberlist may read. It rejects a state that claims to be larger than any
// real mesh, for which memberlist could allocate 150 MB up front.
func streamLimit(r *bufio.Reader, allowed []message) (int64, error) {
	kind, err := r.Peek(1)
	if err != nil {
		return 0, err
	}
	if !slices.Contains(allowed, message(kind[0])) {
		return 0, fmt.Errorf("%w: kind %d", errMessage, kind[0])
	}
	if message(kind[0]) != msgPushPull {
		return maxStreamMessage, nil
	}
	head, err := r.Peek(1 + maxHeader)
	if err != nil {
		return 0, err
	}
	var h stateHeader
	if err := codec.NewDecoderBytes(head[1:], &codec.MsgpackHandle{}).Decode(&h); err != nil {
		return 0, fmt.Errorf("%w: decode state header: %w", errMessage, err)
	}
	if h.Nodes < 0 || h.Nodes > maxNodes || h.UserStateLen < 0 || h.UserStateLen > maxUserState {
		return 0, fmt.Errorf("%w: state claims %d members and %d bytes", errMessage, h.Nodes, h.UserStateLen)
	}
	return int64(maxStreamMessage + h.Nodes*maxNodeSize + h.UserStateLen), nil
}

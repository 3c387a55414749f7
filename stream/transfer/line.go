package transfer

import (
	"fmt"
	"io"
	"time"
)

// Kind is the transport of a data connection.
type Kind uint8

// Transports. As a policy, Any selects the transport automatically; QUIC and TCP force one.
const (
	Any  Kind = 0
	QUIC Kind = 1
	TCP  Kind = 2 // TLS over TCP
)

// ParseKind parses "auto", "quic" or "tcp".
func ParseKind(text string) (Kind, error) {
	for _, k := range []Kind{Any, QUIC, TCP} {
		if text == k.String() {
			return k, nil
		}
	}
	return Any, fmt.Errorf("lanes %q: must be auto, quic or tcp", text)
}

// String returns the name of k in the form that ParseKind accepts.
func (k Kind) String() string {
	switch k {
	case QUIC:
		return "quic"
	case TCP:
		return "tcp"
	default:
		return "auto"
	}
}

// BeginsOn returns the initial transport of a run with policy k, and a human-readable reason that
// is empty for the default choice. blocked is true if the peer is unreachable over UDP.
func (k Kind) BeginsOn(blocked bool) (first Kind, why string) {
	switch {
	case k != Any:
		return k, k.String() + ": as set for this appliance"
	case blocked:
		return TCP, "tcp: no answer over udp"
	default:
		return QUIC, ""
	}
}

// Conn is the source's side of an open data connection. Write must be called from one goroutine;
// the other methods may be called from any.
type Conn interface {
	io.Writer              // blocks; an error means that the connection has ended
	Cut()                  // discards undelivered data and unblocks Write; must always be called
	Gone() <-chan struct{} // closed when the connection has ended
	Line() Line            // statistics since the connection was opened
	Kind() Kind
}

// Line holds network path statistics for one or more data connections.
type Line struct {
	Took          time.Duration // time since the first connection was opened
	Bytes         int64         // bytes sent, including retransmissions
	Packets, Lost int64
	RTT, LeastRTT time.Duration // smoothed and minimum round-trip time; 0 if not yet measured
	Congestion    string        // congestion control algorithm, such as "reno" or "bbr"
}

// plus combines l with the statistics of another connection.
func (l Line) plus(o Line) Line {
	l.Bytes, l.Packets, l.Lost = l.Bytes+o.Bytes, l.Packets+o.Packets, l.Lost+o.Lost
	if o.RTT > 0 {
		l.RTT, l.LeastRTT, l.Congestion = o.RTT, o.LeastRTT, o.Congestion
	}
	return l
}

// since returns the change in l since the earlier sample before.
func (l Line) since(before Line) Line {
	l.Took -= before.Took
	l.Bytes, l.Packets, l.Lost = l.Bytes-before.Bytes, l.Packets-before.Packets, l.Lost-before.Lost
	return l
}

const (
	minSamplePackets = 4096                  // packets needed to assess a path
	lossThreshold    = 0.0005                // fraction of lost packets that makes a path lossy
	highRTT          = 10 * time.Millisecond // round-trip time above which more connections are used

	// highThroughput is the rate, in bytes per second, at which QUIC uses much of a CPU core.
	// TCP needs a third as much.
	highThroughput = 20 << 20

	// MaxConns is the maximum number of data connections per run.
	MaxConns = 16
)

// Loss returns the fraction of packets lost, from 0 to 1.
func (l Line) Loss() float64 { return float64(l.Lost) / float64(max(l.Packets, 1)) }

// isSaturated reports whether packets are waiting in a queue on the path.
func (l Line) isSaturated() bool { return l.RTT > l.LeastRTT+l.LeastRTT/4+highRTT/2 }

// hasRandomLoss reports whether even a small sample shows loss that congestion does not explain.
func (l Line) hasRandomLoss() bool {
	const minLost, minLoss = 3, 5 * lossThreshold
	return l.Lost >= minLost && l.Loss() >= minLoss && !l.isSaturated()
}

func (l Line) lossReason() string {
	return fmt.Sprintf("tcp: quic lost %.2g %% of its packets", 100*l.Loss())
}

// wanted returns the number of data connections to use. Loss-based congestion control underuses a
// path that drops packets without being saturated, so such a path needs many connections.
func (l Line) wanted() int {
	switch {
	case l.Congestion == "bbr":
		return 2
	case l.Packets >= minSamplePackets && l.Loss() >= lossThreshold && !l.isSaturated():
		return MaxConns
	case l.RTT > highRTT:
		return 4
	default:
		return 2
	}
}

// reasonForTCP explains why TCP would outperform these QUIC connections, or returns "" if it would not.
func (l Line) reasonForTCP() (why string) {
	switch {
	case l.Packets < minSamplePackets:
		return ""
	case l.Loss() >= lossThreshold:
		return l.lossReason()
	case float64(l.Bytes) >= highThroughput*l.Took.Seconds():
		return "tcp: takes less processor time than quic"
	default:
		return ""
	}
}

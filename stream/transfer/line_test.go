package transfer

import (
	"strings"
	"testing"
	"time"
)

func TestLine_ChoosesConnections(t *testing.T) {
	const far, near = 50 * time.Millisecond, time.Millisecond
	at := func(rtt time.Duration, lost int64) Line {
		return Line{
			Packets: 10_000, Lost: lost, RTT: rtt, LeastRTT: rtt,
			Congestion: "reno", Bytes: 12_000_000, Took: time.Second,
		}
	}
	with := func(l Line, change func(*Line)) Line {
		change(&l)
		return l
	}
	for name, c := range map[string]struct {
		Line
		wanted int
		tcp    string // substring of the reason to switch to TCP; empty for no switch
	}{
		"nothing is known": {Line{}, 2, ""},
		"near and clean":   {at(near, 0), 2, ""},
		"far and clean":    {at(far, 0), 4, ""},
		"far, 0.01 % lost": {at(far, 1), 4, ""},
		"far, 0.1 % lost":  {at(far, 10), MaxConns, "lost 0.1 %"},
		"far, 1 % lost":    {at(far, 100), MaxConns, "lost 1 %"},
		"near, 1 % lost":   {at(near, 100), MaxConns, "lost 1 %"},
		"sample too small": {with(at(far, 100), func(l *Line) { l.Packets = 1000 }), 4, ""},
		"saturated":        {with(at(far, 100), func(l *Line) { l.RTT = 2 * far }), 4, "lost 1 %"},
		"bbr ignores loss": {with(at(far, 100), func(l *Line) { l.Congestion = "bbr" }), 2, "lost 1 %"},
		"fast":             {with(at(near, 0), func(l *Line) { l.Took = time.Second / 2 }), 2, "processor"},
		"fast but short":   {with(at(near, 0), func(l *Line) { l.Packets, l.Took = 1000, time.Second/100 }), 2, ""},
	} {
		if got := c.Line.wanted(); got != c.wanted {
			t.Errorf("%s: %d connections, want %d", name, got, c.wanted)
		}
		if why := c.reasonForTCP(); (why == "") != (c.tcp == "") || !strings.Contains(why, c.tcp) {
			t.Errorf("%s: reasonForTCP() = %q, want %q", name, why, c.tcp)
		}
	}
}

func TestKind_BeginsOn(t *testing.T) {
	for _, c := range []struct {
		policy  Kind
		blocked bool
		kind    Kind
		why     string
	}{
		{Any, false, QUIC, ""},
		{Any, true, TCP, "tcp: no answer over udp"},
		{QUIC, false, QUIC, "quic: as set for this appliance"},
		{TCP, false, TCP, "tcp: as set for this appliance"},
		{TCP, true, TCP, "tcp: as set for this appliance"},
	} {
		if kind, why := c.policy.BeginsOn(c.blocked); kind != c.kind || why != c.why {
			t.Errorf("%v, blocked %v: %v, %q", c.policy, c.blocked, kind, why)
		}
		if p, err := ParseKind(c.policy.String()); p != c.policy || err != nil {
			t.Errorf("%v is read as %v, %v", c.policy, p, err)
		}
	}
}

package gossip

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
)

func TestPacketAllowed(t *testing.T) {
	ping := encodeMessage(msgPing, "SeqNo", 1)
	compound := func(parts ...[]byte) []byte {
		b := []byte{byte(msgCompound), byte(len(parts))}
		for _, p := range parts {
			b = binary.BigEndian.AppendUint16(b, uint16(len(p)))
		}
		return append(b, bytes.Join(parts, nil)...)
	}
	crc := func(b []byte) []byte { return append([]byte{byte(msgCRC), 0, 0, 0, 0}, b...) }
	for name, c := range map[string]struct {
		packet []byte
		want   bool
	}{
		"ping":                   {ping, true},
		"compound":               {compound(ping, ping), true},
		"compound with checksum": {crc(compound(ping)), true},
		"empty":                  {nil, false},
		"only checksum":          {crc(nil), false},
		"checksum in checksum":   {crc(crc(ping)), false},
		"compressed":             {[]byte{9, 1, 2, 3}, false},
		"encrypted":              {[]byte{10, 1, 2, 3}, false},
		"state":                  {[]byte{byte(msgPushPull)}, false},
		"labelled":               {[]byte{244, 1, 'x', 0}, false},
		"compressed in compound": {compound(ping, []byte{9, 1}), false},
		"compound in compound":   {compound(compound(ping)), false},
		"empty part":             {compound(nil), false},
		"truncated lengths":      {[]byte{byte(msgCompound), 200, 0, 1}, false},
		"truncated parts":        {compound(ping)[:6], false},
		"too large":              {append(ping, make([]byte, maxPacketIn)...), false},
	} {
		if got := packetAllowed(c.packet); got != c.want {
			t.Errorf("%s: allowed is %t", name, got)
		}
	}
}

func TestStreamLimit(t *testing.T) {
	state := func(nodes, userState int) []byte {
		b := []byte{byte(msgPushPull), 0x83}
		b = append(binary.BigEndian.AppendUint32(append(b, "\xa5Nodes\xd2"...), uint32(nodes)), "\xacUserStateLen\xd1"...)
		return append(binary.BigEndian.AppendUint16(b, uint16(userState)), "\xa4Join\xc3 and the rest"...)
	}
	for name, c := range map[string]struct {
		head    []byte
		allowed []message
		want    int64
		err     error
	}{
		"state":                {state(4, 65), requests, maxStreamMessage + 4*maxNodeSize + 65, nil},
		"ping":                 {[]byte{byte(msgPing)}, requests, maxStreamMessage, nil},
		"error to a request":   {[]byte{byte(msgError)}, replies, maxStreamMessage, nil},
		"error as a request":   {[]byte{byte(msgError)}, requests, 0, errMessage},
		"user message":         {[]byte{byte(msgUser)}, requests, 0, errMessage},
		"compressed":           {[]byte{9}, replies, 0, errMessage},
		"too many members":     {state(maxNodes+1, 65), requests, 0, errMessage},
		"minus one member":     {state(-1, 65), requests, 0, errMessage},
		"oversized user state": {state(4, maxUserState+1), requests, 0, errMessage},
		"large map":            {[]byte{byte(msgPushPull), 0x84}, requests, 0, errMessage},
		"array of too many":    {[]byte{byte(msgPushPull), 0x93, 0xcd, 0xff, 0xff}, requests, 0, errMessage},
		"number as key":        {[]byte{byte(msgPushPull), 0x81, 0x01, 0x01}, requests, 0, errMessage},
		"text as value":        {[]byte("\x06\x81\xa5Nodes\xa1x"), requests, 0, errMessage},
		"repeated key":         {[]byte("\x06\x82\xa5Nodes\x01\xa5Nodes\xcd\xff\xff"), requests, 0, errMessage},
		"small numbers": {
			[]byte("\x06\x82\xa5Nodes\x05\xacUserStateLen\xcc\x41"), requests,
			maxStreamMessage + 5*maxNodeSize + 65, nil,
		},
		"sixty-four bit count": {[]byte("\x06\x81\xa5Nodes\xcf\xff\xff\xff\xff\xff\xff\xff\xff"), requests, 0, errMessage},
	} {
		got, err := streamLimit(bufio.NewReader(bytes.NewReader(append(c.head, make([]byte, maxHeader)...))), c.allowed)
		if got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %d, %v", name, got, err)
		}
	}
}

func FuzzPacketAndStreamHead(f *testing.F) {
	f.Add([]byte{byte(msgCompound), 1, 0, 1, 0})
	f.Add([]byte("\x06\x82\xa5Nodes\x05\xacUserStateLen\xcc\x41"))
	f.Fuzz(func(t *testing.T, b []byte) {
		packetAllowed(b)
		if n, err := streamLimit(bufio.NewReader(bytes.NewReader(b)), requests); err == nil &&
			n > maxStreamMessage+maxNodes*maxNodeSize+maxUserState {
			t.Errorf("%d bytes of a stream allowed", n)
		}
	})
}

func TestIsProbe(t *testing.T) {
	ping, ack, compound := byte(msgPing), byte(msgAck), byte(msgCompound)
	for packet, want := range map[string]bool{
		"":                                     false,
		string([]byte{ping, 1}):                true,
		string([]byte{ack, 1}):                 false,
		string([]byte{compound, 9, 0}):         false,
		string([]byte{compound, 1, 0, 1, ack}): false,
		string([]byte{byte(msgCRC), 1, 2, 3, 4, compound, 2, 0, 1, 0, 1, ping, byte(msgAlive)}): true,
	} {
		if got := isProbe([]byte(packet)); got != want {
			t.Errorf("isProbe(%x) = %v", packet, got)
		}
	}
}

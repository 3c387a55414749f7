package stream

import (
	"encoding/binary"
	"net"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// usualHops is the default time to live on Linux.
const usualHops = 64

// sendOpener sends a datagram that creates a mapping in the routers that it passes, and expires after so many hops.
// QUIC ignores its content. The limit applies to this datagram alone, because the socket is shared.
func sendOpener(conn net.PacketConn, to netip.AddrPort, hops int) error {
	payload := []byte{0}
	udp, ok := conn.(*net.UDPConn)
	if !ok { // a simulated network has no hops
		_, err := conn.WriteTo(payload, net.UDPAddrFromAddrPort(to))
		return err
	}
	_, _, err := udp.WriteMsgUDPAddrPort(payload, hopLimit(to.Addr(), hops), to)
	return err
}

// hopLimit returns the control message that sets the time to live of a packet; see ip(7) and ipv6(7).
func hopLimit(to netip.Addr, hops int) []byte {
	const size = 4 // of a C int
	message := make([]byte, unix.CmsgSpace(size))
	header := (*unix.Cmsghdr)(unsafe.Pointer(&message[0]))
	header.SetLen(unix.CmsgLen(size))
	header.Level = unix.IPPROTO_IP
	header.Type = unix.IP_TTL
	if to.Is6() {
		header.Level = unix.IPPROTO_IPV6
		header.Type = unix.IPV6_HOPLIMIT
	}
	binary.NativeEndian.PutUint32(message[unix.CmsgLen(0):], uint32(hops))
	return message
}

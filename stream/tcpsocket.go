package stream

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/stream/transfer"
)

// TCP socket options; see tcp(7).
const (
	userTimeout   = meshIdle  // how long data may stay unacknowledged before the connection fails
	notSent       = 256 << 10 // unsent bytes in the socket; more would defeat bandwidth limits
	notSentTunnel = 16 << 10  // more would queue gossip behind data
	congestion    = "bbr"     // does not treat every loss as congestion

	keepAliveInterval = 5 * time.Second
	keepAliveProbes   = 4
)

// tune configures a socket for bulk transfers that can be stopped promptly. Options that the kernel
// does not support are ignored.
func tune(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
		Enable: true, Idle: dataKeepAlive, Interval: keepAliveInterval, Count: keepAliveProbes,
	})
	onSocket(tcp, func(fd int) error {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(userTimeout.Milliseconds()))
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, notSent)
		return unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, congestion)
	})
}

// tuneForTunnel shortens the socket's send queue to reduce latency.
func tuneForTunnel(conn net.Conn) {
	onSocket(conn, func(fd int) error {
		return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, notSentTunnel)
	})
}

// tcpLine returns the kernel's statistics for conn, or the zero value if they are unavailable.
func tcpLine(conn net.Conn) (l transfer.Line) {
	onSocket(conn, func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return err
		}
		l = transfer.Line{
			Bytes: int64(info.Bytes_sent), Packets: int64(info.Segs_out), Lost: int64(info.Total_retrans),
			RTT: time.Duration(info.Rtt) * time.Microsecond, LeastRTT: time.Duration(info.Min_rtt) * time.Microsecond,
		}
		l.Congestion, err = unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION)
		return err
	})
	return l
}

// onSocket calls do with the file descriptor of conn, if it has one. Errors are ignored.
func onSocket(conn net.Conn, do func(fd int) error) {
	c, ok := conn.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = do(int(fd)) })
	}
}

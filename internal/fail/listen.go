package fail

import (
	"errors"
	"net"
	"net/netip"
	"syscall"

	"btrmesh/internal/problem"
)

// Listen explains an error from listening if the port needs a privilege. It returns any other error unchanged.
func Listen(err error) error {
	const firstUnprivileged = 1024
	op, ok := errors.AsType[*net.OpError](err)
	if !ok || !errors.Is(err, syscall.EACCES) {
		return err
	}
	bound, ok := op.Addr.(interface{ AddrPort() netip.AddrPort })
	if !ok || bound.AddrPort().Port() >= firstUnprivileged {
		return err
	}
	return problem.Fail(problem.CodePortDenied, "address", op.Addr.String())
}

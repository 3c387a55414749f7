package shaper

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"
)

// device is the name of the link's interface in both namespaces.
const device = "eth0"

// mtu is the standard Ethernet MTU.
const mtu = "1500"

// openTUN creates a TUN device for raw IP packets and returns its file and name. Closing the file
// removes the device, even from another namespace. See the kernel's Documentation/networking/tuntap.rst.
func openTUN() (*os.File, string, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, "", fmt.Errorf("open /dev/net/tun: %w", err)
	}
	req, err := unix.NewIfreq("bmline%d")
	if err == nil {
		req.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, req)
	}
	if err != nil {
		return nil, "", errors.Join(fmt.Errorf("create TUN device: %w", err), unix.Close(fd))
	}
	// NewFile must follow TUNSETIFF, because the descriptor cannot be polled until it has a device.
	return os.NewFile(uintptr(fd), "/dev/net/tun"), req.Name(), nil
}

// openEnd creates and configures the device for one end of a link.
func openEnd(ctx context.Context, e End) (*os.File, error) {
	tun, name, err := openTUN()
	if err != nil {
		return nil, err
	}
	for _, line := range []string{
		fmt.Sprintf("link set %s netns %s name %s", name, e.Namespace, device),
		fmt.Sprintf("-n %s addr add %s dev %s", e.Namespace, e.Address, device),
		fmt.Sprintf("-n %s link set %s mtu %s txqueuelen 10000 up", e.Namespace, device, mtu),
	} {
		if err := ip(ctx, strings.Fields(line)...); err != nil {
			return nil, errors.Join(err, tun.Close())
		}
	}
	return tun, nil
}

func ip(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

package receive

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/sendstream"
)

func TestCommandError_UnfitReasons(t *testing.T) {
	set := func(name string, size int) sendstream.Command {
		return sendstream.Command{
			Type: sendstream.CmdSetXattr, Path: []byte("dir/a"), Name: []byte(name), Data: make([]byte, size),
		}
	}
	for _, c := range []struct {
		command sendstream.Command
		errno   unix.Errno
		want    string // empty if no UnfitError is expected
	}{
		{set("system.posix_acl_access", 44), unix.EOPNOTSUPP, "mounted without"},
		{set("security.selinux", 30), unix.EINVAL, "SELinux"},
		{set("user.thumbnail", 40000), unix.ENOSPC, "40000 bytes"},
		{set("user.thumbnail", 400), unix.ENOSPC, ""},
		{sendstream.Command{Type: sendstream.CmdLink, Path: []byte("dir/a")}, unix.EMLINK, "hard links"},
		{sendstream.Command{Type: sendstream.CmdMknod, Path: []byte("dir/a")}, unix.EPERM, "device"},
		{sendstream.Command{Type: sendstream.CmdChown, Path: []byte("dir/a"), UID: 100000}, unix.EINVAL, "owner 100000:0"},
		{sendstream.Command{Type: sendstream.CmdWrite, Path: []byte("dir/a")}, unix.ENOSPC, ""},
	} {
		err := commandError(&c.command, fmt.Errorf("some step: %w", c.errno))
		_, isUnfit := err.(*UnfitError) //nolint:errorlint // commandError returns it unwrapped
		if isUnfit != (c.want != "") || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "dir/a") {
			t.Errorf("%v of %v becomes %q, want %q", c.errno, c.command.Type, err, c.want)
		}
	}
}

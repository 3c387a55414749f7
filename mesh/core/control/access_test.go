package control

import (
	"os"
	"syscall"
	"testing"
)

func TestGroupAccess_ByAccount(t *testing.T) {
	const nobodyKnown = 4_000_000_000 // a UID and GID without an account
	for name, c := range map[string]struct {
		peer syscall.Ucred
		want Access
	}{
		"root":           {syscall.Ucred{Uid: 0, Gid: nobodyKnown}, Change},
		"a stranger":     {syscall.Ucred{Uid: nobodyKnown, Gid: nobodyKnown}, NoAccess},
		"a root's group": {syscall.Ucred{Uid: nobodyKnown, Gid: 0}, NoAccess},
	} {
		if got := groupAccess(c.peer); got != c.want {
			t.Errorf("%s gets %d, want %d", name, got, c.want)
		}
	}
	own := syscall.Ucred{Uid: uint32(os.Geteuid()), Gid: nobodyKnown}
	if got := groupAccess(own); got < Read {
		t.Errorf("the daemon's own user gets %d", got)
	}
}

func TestInGroup_ByName(t *testing.T) {
	if !inGroup(syscall.Ucred{Uid: 4_000_000_000, Gid: 0}, "root") {
		t.Error("a process of group root is not in it")
	}
	if inGroup(syscall.Ucred{Uid: 0, Gid: 0}, "no-such-group-here") {
		t.Error("root is in a group that does not exist")
	}
}

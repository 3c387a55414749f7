// Package caller tells which directories belong to the local user who sent a request.
package caller

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
)

// User is the account and the primary group of a process. Its methods take clean absolute paths, and report false for one
// that cannot be examined. They go by owner and mode, and ignore ACLs.
type User struct{ UID, GID uint32 }

type contextKey struct{}

// With returns the context for the requests of u.
func With(ctx context.Context, u User) context.Context {
	return context.WithValue(ctx, contextKey{}, u)
}

// Of returns the sender of a request. It reports false unless the request came through the socket.
func Of(ctx context.Context) (User, bool) {
	u, ok := ctx.Value(contextKey{}).(User)
	return u, ok
}

// The permission bits of one class of users.
const (
	search = 0o1
	write  = 0o2
)

// Owns reports whether u owns path, or its target if it is a link.
func (u User) Owns(path string) bool {
	var stat syscall.Stat_t
	return syscall.Stat(path, &stat) == nil && stat.Uid == u.UID
}

// MayCreate reports whether path does not exist, and u could create it with its missing parents.
func (u User) MayCreate(path string) bool {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	parent := filepath.Dir(path)
	return u.MayWriteIn(parent) || u.MayCreate(parent)
}

// MayWriteIn reports whether u can reach dir and add an entry to it.
func (u User) MayWriteIn(dir string) bool {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return false
	}
	for needed := uint32(write | search); u.permissions(dir)&needed == needed; needed = search {
		if dir == "/" {
			return true
		}
		dir = filepath.Dir(dir)
	}
	return false
}

// permissions returns the mode of path, shifted so that its lowest three bits apply to u.
func (u User) permissions(path string) uint32 {
	var stat syscall.Stat_t
	switch err := syscall.Stat(path, &stat); {
	case err != nil:
		return 0
	case stat.Uid == u.UID:
		return stat.Mode >> 6
	case u.IsIn(strconv.FormatUint(uint64(stat.Gid), 10)):
		return stat.Mode >> 3
	default:
		return stat.Mode
	}
}

// IsIn reports whether a decimal group ID is the primary group of u, or one of its groups in the account database.
func (u User) IsIn(gid string) bool {
	if gid == strconv.FormatUint(uint64(u.GID), 10) {
		return true
	}
	account, err := user.LookupId(strconv.FormatUint(uint64(u.UID), 10))
	if err != nil {
		return false
	}
	gids, err := account.GroupIds()
	return err == nil && slices.Contains(gids, gid)
}

package control

import (
	"context"
	"maps"
	"os"
	"os/user"
	"slices"
	"strconv"
	"syscall"
)

// Access is what a client may do. It is ordered.
type Access uint8

// The kinds of access. The zero value is none.
const (
	NoAccess Access = 0
	Read     Access = 1
	Change   Access = 2
)

// The groups whose members may use the socket.
const (
	readGroup   = "btrmesh"
	changeGroup = "btrmesh-admin"
)

// groupAccess decides by the account database: root and members of
// btrmesh-admin change, the daemon's own user and members of btrmesh read.
func groupAccess(p syscall.Ucred) Access {
	switch {
	case p.Uid == 0, inGroup(p, changeGroup):
		return Change
	case uint64(p.Uid) == uint64(os.Geteuid()), inGroup(p, readGroup):
		return Read
	}
	return NoAccess
}

// inGroup tells whether p's user belongs to a group, as its process's group or
// in the account database. A user or group that does not exist is in none.
func inGroup(p syscall.Ucred, name string) bool {
	group, err := user.LookupGroup(name)
	if err != nil {
		return false
	}
	if group.Gid == strconv.FormatUint(uint64(p.Gid), 10) {
		return true
	}
	account, err := user.LookupId(strconv.FormatUint(uint64(p.Uid), 10))
	if err != nil {
		return false
	}
	gids, err := account.GroupIds()
	return err == nil && slices.Contains(gids, group.Gid)
}

// accessKey is the context key of a request's Access.
type accessKey struct{}

// WithAccess returns a context for requests that come with a, for faces that
// check who asks by themselves.
func WithAccess(ctx context.Context, a Access) context.Context {
	return context.WithValue(ctx, accessKey{}, a)
}

// privileged is a request whose options may need more access than its route.
type privileged interface{ access() Access }

func (r VerifyReplica) access() Access {
	if r.Restored || r.Cancel {
		return Change
	}
	return Read
}

// redacter is a response that may name files inside a share. Read-only clients
// do not get those names, because file permissions may hide them.
type redacter interface{ redact() }

func (o *Operation) redact() {
	if o.Error == nil || o.Error.Code != CodeReplicaDamaged || o.Error.Args["found"] == "" {
		return
	}
	args := maps.Clone(o.Error.Args)
	args["found"] = "file names are shown only to root and group " + changeGroup
	o.Error = Explain(o.Error.Code, args)
}

package control

import (
	"context"
	"maps"
	"os"
	"os/user"
	"slices"
	"syscall"

	"btrmesh/internal/hint"
	"btrmesh/internal/machine/caller"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// Access is the permission level of a client. Each level includes the lower ones.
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

// groupAccess gives Change to root and members of btrmesh-admin, and Read to the daemon's own user and members
// of btrmesh.
func groupAccess(p syscall.Ucred) Access {
	switch {
	case p.Uid == 0, inGroup(p, changeGroup):
		return Change
	case uint64(p.Uid) == uint64(os.Geteuid()), inGroup(p, readGroup):
		return Read
	}
	return NoAccess
}

// inGroup reports whether name is the group of process p or one of its user's groups in the account database.
// It returns false for an unknown user or group.
func inGroup(p syscall.Ucred, name string) bool {
	group, err := user.LookupGroup(name)
	if err != nil {
		return false
	}
	return caller.User{UID: p.Uid, GID: p.Gid}.IsIn(group.Gid)
}

// accessKey is the context key of a request's Access.
type accessKey struct{}

// WithAccess returns a context that grants a to requests. It is for front ends, such as the web UI, that
// authenticate clients themselves.
func WithAccess(ctx context.Context, a Access) context.Context {
	return context.WithValue(ctx, accessKey{}, a)
}

// AccessOf returns the access that WithAccess has stored.
func AccessOf(ctx context.Context) Access {
	has, _ := ctx.Value(accessKey{}).(Access)
	return has
}

// rootKey is the context key that marks the requests of root.
type rootKey struct{}

// WithRoot returns a context for which IsRoot reports isRoot.
func WithRoot(ctx context.Context, isRoot bool) context.Context {
	return context.WithValue(ctx, rootKey{}, isRoot)
}

// IsRoot reports whether a request came through the socket from a process of root.
func IsRoot(ctx context.Context) bool {
	root, _ := ctx.Value(rootKey{}).(bool)
	return root
}

// privileged is a request whose options may need more access than its route.
type privileged interface{ access() Access }

func (r Verify) access() Access {
	if r.Cancel {
		return Change
	}
	return Read
}

// redacter is a response that may name files inside a share. Read-only clients
// do not get those names, because file permissions may hide them.
type redacter interface{ redact() }

func (o *Operation) redact() { o.Error = withoutFileNames(o.Error) }

func (v *Verified) redact() {
	v.Operation.redact()
	v.Copies = slices.Clone(v.Copies)
	for i, c := range v.Copies {
		v.Copies[i].Error = withoutFileNames(c.Error)
	}
}

func withoutFileNames(e *problem.Error) *problem.Error {
	const hidden = "file names are shown only to root and group " + changeGroup
	if e == nil || e.Code != problem.CodeReplicaDamaged || len(e.Facts) == 0 {
		return e
	}
	if e.Args["found"] == "" { // its facts list the files that an earlier verification has marked
		redacted := *e
		redacted.Facts = []phrase.Text{hidden}
		return &redacted
	}
	args := maps.Clone(e.Args)
	args["found"] = hidden
	return problem.Explain(e.Code, args).Hint(e.Added().Without(hint.Restore)...)
}

// WithFileNames returns r with the file that it failed at, if the request of ctx comes from an administrator.
func (r Run) WithFileNames(ctx context.Context) Run {
	if r.ErrorWithFileNames != nil && AccessOf(ctx) >= Change {
		r.Error = r.ErrorWithFileNames
		r.Reason = r.Error.Msg.Clause()
	}
	return r
}

// WithFileNames is like [Run.WithFileNames], for the last run of t.
func (t Task) WithFileNames(ctx context.Context) Task {
	if t.Last == nil || t.Last.ErrorWithFileNames == nil {
		return t
	}
	last := t.Last.WithFileNames(ctx)
	if t.Code == last.Error.Code {
		t.Reason = last.Reason
		t.Hints = last.Error.Hints
	}
	t.Last = &last
	return t
}

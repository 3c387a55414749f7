package restore

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
)

// shareExists returns the error for a name that is taken. Its hints use names that are not.
func (svc *Service) shareExists(ctx context.Context, pool *pools.Pool, name string) error {
	names, err := svc.Namespace(ctx, pool, name)
	if err != nil {
		return err
	}
	if top, err := pool.Share(ctx, name); err == nil && top.Top {
		return problem.Errorf(problem.CodeShareExists, "%s is the top of pool %s, so a new share needs another name.", name, pool.Name).
			Hint(hint.Again("--as", FreeName(ctx, pool, names, "top-restored")))
	}
	aside := FreeName(ctx, pool, names, name+".old")
	exists := fail.ShareExists
	if IsFolder(ctx, pool, name) {
		exists = fail.FolderHasName
	}
	return exists(pool.Name, name, pool.Path+"/"+name, pool.Path+"/"+aside, FreeName(ctx, pool, names, name))
}

// WithoutOtherName adapts an error about the name of a new share to a command that has no --as. The hint moves to the command
// instead, unless that is empty.
func WithoutOtherName(err error, instead hint.Hint) error {
	e, isKnown := errors.AsType[*problem.Error](err)
	if !isKnown || (e.Code != problem.CodeShareExists && e.Code != problem.CodeBadName) {
		return err
	}
	adapted := *e
	adapted.Hints = nil
	for _, h := range e.Hints {
		switch {
		case !h.Is(hint.Again("--as", "")):
			adapted.Hints = append(adapted.Hints, h)
		case !instead.IsZero():
			adapted.Hints = append(adapted.Hints, instead.WithFlags(h.Commands[0].Flags...))
		}
	}
	return &adapted
}

// WithTaskRestore is WithoutOtherName for a command that brings back the share of a task under its own name.
func WithTaskRestore(err error, t state.Task, which Selector) error {
	command := hint.Restore.For(t.Name).Intro("to use another name")
	if !which.IsNewest() {
		command = command.With("--at", which.Text)
	}
	return WithoutOtherName(err, command)
}

// FreeName returns the first of name, name-2, name-3 and so on that a new share can have.
func FreeName(ctx context.Context, pool *pools.Pool, names rockstor.Namespace, name string) string {
	return names.Pick(name, func(candidate string) bool { return IsUnused(ctx, pool, candidate) })
}

// IsUnused reports whether nothing exists at a path of a pool.
func IsUnused(ctx context.Context, pool *pools.Pool, name string) bool {
	_, err := pool.Share(ctx, name)
	return errors.Is(err, fs.ErrNotExist)
}

// IsFolder reports whether a path of a pool is an ordinary directory with entries. A share may replace an empty one.
func IsFolder(ctx context.Context, pool *pools.Pool, name string) bool {
	if _, err := pool.Share(ctx, name); !errors.Is(err, btrfs.ErrNotSubvolume) {
		return false
	}
	entries, _ := os.ReadDir(path.Join(pool.Path, name)) // it may be a file
	return len(entries) > 0
}

// makeShare calls do to create a share if its name is free. It converts errors about the name
// to user errors.
func (svc *Service) makeShare(ctx context.Context, pool *pools.Pool, as string, do func() error) error {
	_, err := pool.Share(ctx, as)
	isDirectory := errors.Is(err, btrfs.ErrNotSubvolume)
	switch {
	case err == nil, isDirectory && IsFolder(ctx, pool, as):
		err = fs.ErrExist
	case isDirectory, errors.Is(err, fs.ErrNotExist):
		err = do()
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return svc.shareExists(ctx, pool, as)
	case errors.Is(err, fs.ErrInvalid):
		return problem.Usage("%q cannot be a share.", as)
	case errors.Is(err, fs.ErrNotExist):
		return problem.Usage("the parent directory of share %q does not exist in pool %s.", as, pool.Name)
	}
	return err
}

// underName is makeShare for the share of o, with the rules of the system for its name.
func (o *Order) underName(ctx context.Context, do func() error) error {
	return o.makeShare(ctx, o.Pool, o.As, func() error {
		if err := o.CheckNamespace(ctx); err != nil {
			return err
		}
		return do()
	})
}

// CheckParent spares the transfer for a share whose parent directory is missing. Other faults show later.
func CheckParent(pool *pools.Pool, as string) error {
	if _, err := os.Lstat(pool.Path); err != nil {
		return nil //nolint:nilerr // the pool has no path to look at
	}
	if _, err := os.Lstat(path.Dir(path.Join(pool.Path, as))); errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// lacksOwnParent reports whether the share of a task returns under its own name, and the directory around it is gone.
func (o *Order) lacksOwnParent() bool {
	return o.As == o.Task.Share && CheckParent(o.Pool, o.As) != nil
}

// prepareWithParents is like PrepareNew for the share of a task, but accepts that the plain directories above its own name
// were deleted with it. A directory would block the restore of a share, so a missing outer share has to return first.
func (o *Order) prepareWithParents(ctx context.Context) (Planned, error) {
	if !o.lacksOwnParent() || hasLinkAbove(o.Pool, o.As) {
		return o.PrepareNew(ctx)
	}
	for _, outer := range o.Finder.outline().At(o.As).Around() {
		if _, err := os.Lstat(path.Join(o.Pool.Path, outer.Share)); err != nil && outer.Enabled {
			return Planned{}, problem.Usage("%s lies in %s, which is gone too. Restore that first.", o.As, outer.Share).
				Hint(hint.Restore.For(outer.Name).With("--as", outer.Share))
		}
	}
	o.MakesFolders = true
	return o.PrepareNew(ctx)
}

// hasLinkAbove reports whether the way to a path of a pool leads through something other than a directory.
func hasLinkAbove(pool *pools.Pool, name string) bool {
	for dir := path.Dir(path.Join(pool.Path, name)); len(dir) > max(len(pool.Path), 1); dir = path.Dir(dir) {
		if info, err := os.Lstat(dir); err == nil && !info.IsDir() {
			return true
		}
	}
	return false
}

package btrfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/machine/openfiles"
)

// InUseError reports that files in a share are open for writing.
type InUseError struct {
	Share string
	By    []string // distinct processes, such as "postgres (812)"
}

// Error implements error.
func (e *InUseError) Error() string {
	return fmt.Sprintf("files of %s are open for writing by %s", e.Share, strings.Join(e.By, ", "))
}

// Freeze makes a share read-only. A process that already has a file open or mapped for writing
// could still modify it, so Freeze then leaves the share writable and returns an [*InUseError].
// A share that [Share.StaysWritable] is only checked.
// It also fails if it cannot rule that out. It needs CAP_SYS_ADMIN and CAP_LEASE, and CAP_SYS_PTRACE to name the process.
func (p *Pool) Freeze(ctx context.Context, share Share) error {
	return p.setFrozen(ctx, share, true)
}

// Thaw makes a share writable again.
func (p *Pool) Thaw(ctx context.Context, share Share) error { return p.setFrozen(ctx, share, false) }

func (p *Pool) setFrozen(ctx context.Context, share Share, frozen bool) error {
	dir, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return sys.Fail("open share", p.path+"/"+share.Name, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if share.StaysWritable() && frozen {
		return p.checkNoWriters(ctx, dir, share)
	}
	if err := SetReadOnly(dir, frozen); err != nil || !frozen {
		return err
	}
	if err := p.checkNoWriters(ctx, dir, share); err != nil {
		return errors.Join(err, SetReadOnly(dir, false))
	}
	return nil
}

// checkNoWriters tests every file with a lease. The list of processes would be faster, but it lacks the files that the
// kernel holds.
func (p *Pool) checkNoWriters(ctx context.Context, subvolume *os.File, share Share) error {
	tree := fstree.Tree{Root: subvolume, ID: share.ID}
	number, err := tree.FindOpenFile(ctx, p.privateInodesOf(share).has, openfiles.Counter(ctx, share.Name))
	if err != nil {
		return fmt.Errorf("check %s for open files: %w", share.Name, err)
	}
	if number != 0 {
		return NewInUseError(tree, share.Name, number, fstree.WritersOf(ctx, subvolume, fstree.AnyInode))
	}
	return nil
}

// NewInUseError returns the error for a file that is open for writing.
func NewInUseError(t fstree.Tree, share string, number uint64, writers []string) *InUseError {
	if len(writers) == 0 {
		hidden := "a hidden process"
		if container.IsInside() {
			hidden = `a process of the host, which "pid: host" in compose.yaml would name`
		}
		writers = []string{fmt.Sprintf("a loop device, the NFS server or %s (%q)", hidden, t.Describe(number, ""))}
	}
	return &InUseError{Share: share, By: writers}
}

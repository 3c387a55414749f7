package btrfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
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
// It also fails if it cannot rule that out. It needs CAP_SYS_ADMIN, and CAP_SYS_PTRACE or CAP_LEASE.
func (p *Pool) Freeze(ctx context.Context, share Share) error {
	return p.setFrozen(ctx, share, true)
}

// Thaw makes a share writable again.
func (p *Pool) Thaw(ctx context.Context, share Share) error { return p.setFrozen(ctx, share, false) }

func (p *Pool) setFrozen(ctx context.Context, share Share, frozen bool) error {
	dir, err := p.openKnown(share.ID, share.UUID)
	if err != nil {
		return fail("open share", p.path+"/"+share.Name, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := SetReadOnly(dir, frozen); err != nil || !frozen {
		return err
	}
	if err := checkNoWriters(ctx, dir, share.Name); err != nil {
		return errors.Join(err, SetReadOnly(dir, false))
	}
	return nil
}

// checkNoWriters looks at the processes first, which is fast and gives their names. If a
// container or a security policy hides some of them, it checks every file of the share instead.
func checkNoWriters(ctx context.Context, subvolume *os.File, share string) error {
	writers, incomplete := writersOf(ctx, subvolume)
	if len(writers) > 0 {
		return &InUseError{Share: share, By: writers}
	}
	if incomplete == nil {
		return nil
	}
	found, err := hasWriter(ctx, subvolume)
	if err != nil {
		return fmt.Errorf("check %s for open files: %w; %w", share, incomplete, err)
	}
	if found {
		return &InUseError{Share: share, By: []string{"a process that btrmesh cannot inspect"}}
	}
	return nil
}

package receive

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// DiscardShare deletes a share with all subvolumes in it. tree lists those, starting with the share. They leave their
// path at once, and Sweep completes a call that is interrupted after that. An earlier interruption may leave some writable.
func (t *Target) DiscardShare(ctx context.Context, tree []btrfs.Share) error {
	if err := t.discardShare(ctx, tree); err != nil {
		return fmt.Errorf("delete share %s: %w", tree[0].Name, err)
	}
	return nil
}

func (t *Target) discardShare(ctx context.Context, tree []btrfs.Share) error {
	incoming, err := t.pool.Dir(incomingName)
	if err != nil {
		return err
	}
	defer release(incoming)
	dir, entry, err := t.pool.Place(tree[0].Name)
	if err != nil {
		return err
	}
	defer release(dir)
	if err := checkIdentity(dir, entry, tree[0].UUID); err != nil {
		return err
	}
	name := temporaryName("discarded-" + rand.Text())
	t.claim(name) // the name is unique
	defer t.unclaim(name)
	// btrfs neither moves a read-only subvolume nor deletes one from inside it.
	for _, subvolume := range slices.Backward(tree) {
		if err := t.pool.Thaw(ctx, subvolume); err != nil {
			return err
		}
	}
	if err := unix.Renameat2(int(dir.Fd()), entry, int(incoming.Fd()), name, unix.RENAME_NOREPLACE); err != nil {
		failures := []error{os.NewSyscallError("rename", err)}
		for _, subvolume := range tree {
			if subvolume.ReadOnly {
				failures = append(failures, t.pool.Freeze(ctx, subvolume))
			}
		}
		return errors.Join(failures...)
	}
	return errors.Join(t.discard(incoming, name), btrfs.SyncFS(incoming))
}

// checkIdentity fails unless an entry of dir is the given subvolume.
func checkIdentity(dir *os.File, entry string, want btrfs.UUID) error {
	root, err := openDir(dir, entry)
	if err != nil {
		return err
	}
	defer release(root)
	info, err := btrfs.Info(root)
	if err != nil {
		return err
	}
	if info.UUID != want {
		return errors.New("another subvolume has taken its name")
	}
	return nil
}

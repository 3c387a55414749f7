package receive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/rockstor"
)

// Restore creates the writable share name from a received snapshot, in time independent of its
// size. It leaves the snapshot unchanged and accepts one that was modified locally. The share
// is created atomically and is durable when Restore returns nil. The error is [fs.ErrExist] if
// the name is in use and [fs.ErrNotExist] if its parent directory is missing.
func (t *Target) Restore(ctx context.Context, snap Received, name string) error {
	dir, entry, err := t.pool.Place(name)
	if err == nil {
		defer release(dir)
		err = t.copyTo(ctx, snap, dir, entry)
	}
	if err != nil {
		return fmt.Errorf("restore %s as %s: %w", snap.Dir, name, err)
	}
	t.log.Info("snapshot restored", "source", snap.SourceName, "share", snap.Share,
		"snapshot", snap.Snapshot.String(), "as", name)
	return nil
}

// Try restores a snapshot into the staging area, calls inspect on the copy, and removes it.
// Sweep removes a copy left by a crash.
func (t *Target) Try(ctx context.Context, snap Received, inspect func(root *os.File) error) error {
	incoming, err := t.pool.Dir(incomingName)
	if err != nil {
		return err
	}
	defer release(incoming)
	name := rockstor.PrivateName("restored-" + snap.UUID.String())
	if !t.claim(name) {
		return fmt.Errorf("%s is already being restored", snap.Dir)
	}
	defer t.unclaim(name)
	err = errors.Join(t.discard(incoming, name), t.copyTo(ctx, snap, incoming, name)) // a stale copy may exist
	if err == nil {
		var root *os.File
		if root, err = openDir(incoming, name); err == nil {
			err = inspect(root)
			release(root)
		}
	}
	return errors.Join(err, t.discard(incoming, name))
}

// removeEmptyDir removes name if it is an empty directory, so that a nested subvolume can be
// restored over its placeholder. It never removes a subvolume.
func removeEmptyDir(dir *os.File, name string) error {
	there, err := openDir(dir, name)
	if err != nil {
		return nil // missing or not a directory
	}
	defer release(there)
	if _, err := btrfs.Info(there); !errors.Is(err, btrfs.ErrNotSubvolume) {
		return err
	}
	err = discardEntry(dir, name, unix.AT_REMOVEDIR)
	if errors.Is(err, unix.ENOTEMPTY) {
		return fs.ErrExist
	}
	return err
}

// copyTo makes a writable snapshot of the data of snap.
func (t *Target) copyTo(ctx context.Context, snap Received, dir *os.File, name string) error {
	if err := removeEmptyDir(dir, name); err != nil {
		return err
	}
	data, err := t.pool.OpenUUID(snap.UUID)
	if err != nil {
		return err
	}
	defer release(data)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return btrfs.CreateShareFrom(dir, name, data)
}

// Promotion records that a replica was promoted to a live local share. It is stored in a
// marker file next to the snapshots.
type Promotion struct {
	Share    string     `json:"share"`    // name of the new share at the time of promotion
	UUID     btrfs.UUID `json:"uuid"`     // UUID of the new share
	Snapshot btrfs.UUID `json:"snapshot"` // source UUID of the promoted snapshot
	Of       btrfs.UUID `json:"of"`       // UUID of the source share that it replaces
	At       time.Time  `json:"at"`       // UTC
}

// Promote restores a snapshot as the writable share name and marks the replica as promoted. If
// a failure or crash leaves the share without the marker, calling Promote with the same name
// completes the promotion. For an already promoted replica, it returns the existing Promotion
// and [ErrPromoted].
func (t *Target) Promote(ctx context.Context, replica Replica, snap Received, name string) (Promotion, error) {
	mark, err := t.promote(ctx, replica, snap, name, func() (btrfs.UUID, error) { return t.shareOf(ctx, snap, name) })
	if err != nil {
		return mark, fmt.Errorf("promote %s as %s: %w", replica.Share, name, err)
	}
	t.log.Info("replica promoted", "source", replica.SourceName, "share", replica.Share,
		"snapshot", snap.Snapshot.String(), "as", name)
	return mark, nil
}

// promote marks a replica as promoted to the share that makeShare returns. It calls makeShare with the
// target locked, and only if the replica exists and is not promoted yet.
func (t *Target) promote(
	ctx context.Context, replica Replica, snap Received, name string, makeShare func() (btrfs.UUID, error),
) (Promotion, error) {
	if err := t.lock(ctx); err != nil {
		return Promotion{}, err
	}
	defer t.unlock()
	now, found, err := t.Find(ctx, replica.Source, replica.Share)
	switch {
	case err != nil:
		return Promotion{}, err
	case !found:
		return Promotion{}, fs.ErrNotExist
	case now.Promoted != nil:
		return *now.Promoted, ErrPromoted
	}
	made, err := makeShare()
	if err != nil {
		return Promotion{}, err
	}
	mark := Promotion{
		Share: name, UUID: made, Snapshot: snap.Snapshot, Of: now.Snapshots[len(now.Snapshots)-1].ShareUUID,
		At: time.Now().UTC(),
	}
	if err := t.mark(now, mark); err != nil {
		return Promotion{}, fmt.Errorf("mark the replica: %w", err)
	}
	return mark, nil
}

// shareOf creates a writable snapshot of snap, or reuses an existing unmodified one, and
// returns its UUID.
func (t *Target) shareOf(ctx context.Context, snap Received, name string) (btrfs.UUID, error) {
	dir, entry, err := t.pool.Place(name)
	if err != nil {
		return btrfs.UUID{}, err
	}
	defer release(dir)
	copyErr := t.copyTo(ctx, snap, dir, entry)
	if copyErr != nil && !errors.Is(copyErr, fs.ErrExist) {
		return btrfs.UUID{}, copyErr
	}
	share, err := openDir(dir, entry)
	if err != nil {
		return btrfs.UUID{}, errors.Join(copyErr, err)
	}
	defer release(share)
	have, err := btrfs.Info(share)
	unmodifiedCopy := err == nil && !have.ReadOnly && have.ParentUUID == snap.UUID && have.CTransID <= have.OTransID
	if copyErr != nil && !unmodifiedCopy {
		return btrfs.UUID{}, copyErr
	}
	return have.UUID, err
}

func (t *Target) mark(replica Replica, mark Promotion) error {
	text, err := json.MarshalIndent(mark, "", "\t")
	if err != nil {
		return err
	}
	dir, err := t.openPlace(replica.place)
	if err != nil {
		return err
	}
	defer release(dir)
	return btrfs.ReplaceFile(dir, markName, append(text, '\n'))
}

// EndPromotion durably removes the mark of a promoted replica. The promoted share stays as it is.
func (t *Target) EndPromotion(ctx context.Context, replica Replica) error {
	if err := t.lock(ctx); err != nil {
		return err
	}
	defer t.unlock()
	dir, err := t.openPlace(replica.place)
	if err != nil {
		return err
	}
	defer release(dir)
	if err := unix.Unlinkat(int(dir.Fd()), markName, 0); err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("remove %s: %w", markName, err)
	}
	return btrfs.SyncFS(dir)
}

// promotion reads the promotion marker in dir. It returns nil if there is none or if the
// promoted share was deleted, which undoes the promotion.
func (t *Target) promotion(dir *os.File) (*Promotion, error) {
	mark := &Promotion{}
	err := readJSON(dir, markName, mark)
	if isAbsent(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	share, err := t.pool.FindUUID(mark.UUID)
	if len(share) == 0 {
		mark = nil
	}
	return mark, err
}

package receive

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Repair commits a corrected copy of the newest snapshot of a replica. The copy has the same identity
// and supersedes the original as a parent. It also takes over the original's directory name, so the replica
// must be listed again. The original's data stays unchanged. If correct fails, nothing is committed.
//
// The caller must keep the replica from receiving meanwhile. Its checkpoints are removed, because they
// share the damage.
func (t *Target) Repair(ctx context.Context, replica Replica, correct func(*Draft) error) (Received, error) {
	damaged := replica.Snapshots[len(replica.Snapshots)-1]
	spec := Spec{Subject: damaged.Subject}
	spec.Source, spec.SourceName = replica.Source, replica.SourceName // they differ after Reassign
	spec.Parent, spec.Guarded = damaged.Snapshot, true
	if err := errors.Join(spec.check(), CheckCapabilities()); err != nil {
		return Received{}, err
	}
	r, err := t.stage(&spec)
	if err != nil {
		return Received{}, err
	}
	defer r.close()
	r.supersedes = &damaged

	original, stubs, err := t.openParent(replica, &spec)
	if err != nil {
		return Received{}, err
	}
	defer release(original)
	root, err := copyOf(r.dir, r.data, original)
	if err != nil {
		return Received{}, err
	}
	r.applied = &Applied{Root: root, Identity: spec.identity(), Stubs: stubs, compressed: &compressed{}}
	draft := &Draft{Original: original, Root: root}
	if err := correct(draft); err != nil {
		return Received{}, err
	}
	if err := btrfs.SetReadOnly(root, false); err != nil { // Seal needs a writable subvolume
		return Received{}, err
	}
	r.bytes = draft.Written
	if err := r.persist(ctx, replica); err != nil {
		return Received{}, err
	}
	return r.commit(ctx, replica)
}

// conflict returns an error if the run may not commit to the replica in its current state.
func (r *run) conflict(replica Replica) (Received, error) {
	if r.supersedes == nil {
		return existing(replica, r.spec)
	}
	if n := len(replica.Snapshots); n == 0 || replica.Snapshots[n-1].UUID != r.supersedes.UUID {
		return Received{}, errors.New("the replica changed during the repair")
	}
	return Received{}, nil
}

// Draft is the writable copy of a snapshot under repair. It is not safe for concurrent use.
type Draft struct {
	Original *os.File // root of the damaged snapshot
	Root     *os.File // root of the copy
	Written  int64    // bytes
}

// Overwrite replaces a range of a regular file and keeps its size and metadata. The range must cover
// whole pages, except at the end of the file, so that no damaged data has to be read.
func (d *Draft) Overwrite(path string, offset int64, data []byte) error {
	file, err := openRegular(d.Root, path, unix.O_RDWR)
	if err != nil {
		return err
	}
	if err := errors.Join(overwrite(file, offset, data), file.Close()); err != nil {
		return fmt.Errorf("repair %q at byte %d: %w", path, offset, err)
	}
	d.Written += int64(len(data))
	return nil
}

// Freeze writes the changes to the disk and makes the copy read-only, so that reading it back changes no
// access time.
func (d *Draft) Freeze() error {
	return errors.Join(btrfs.SyncFS(d.Root), btrfs.SetReadOnly(d.Root, true))
}

func overwrite(file *os.File, offset int64, data []byte) error {
	const capabilityName, maxCapability = "security.capability", 64
	fd := int(file.Fd())
	var before unix.Stat_t
	if err := unix.Fstat(fd, &before); err != nil {
		return err
	}
	capability := make([]byte, maxCapability)
	capabilityLen, err := unix.Fgetxattr(fd, capabilityName, capability)
	if err != nil && !errors.Is(err, unix.ENODATA) {
		return err
	}
	switch rest := before.Size - offset; {
	case offset < 0 || int64(len(data)) > rest:
		return errors.New("the range is outside the file")
	case int64(len(data)) == rest: // the kernel would read a partial last page
		if err := file.Truncate(offset); err != nil {
			return err
		}
	}
	if _, err := file.WriteAt(data, offset); err != nil {
		return err
	}
	// A write drops file capabilities and may drop the set-ID bits.
	if capabilityLen > 0 {
		if err := unix.Fsetxattr(fd, capabilityName, capability[:capabilityLen], 0); err != nil {
			return err
		}
	}
	times := []unix.Timespec{before.Atim, before.Mtim}
	return errors.Join(unix.Fchmod(fd, before.Mode&modeBits), unix.UtimesNanoAt(fd, "", times, unix.AT_EMPTY_PATH))
}

package receive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/alias"
	"btrmesh/btrfs/sendstream"
	"btrmesh/internal/machine/rockstor"
)

// Receive applies the stream r and commits it as a snapshot of the replica
// (s.Source, s.Share). When it returns nil, the snapshot is complete, durable and
// visible. On any error, and when ctx ends, nothing is visible.
//
// If r fails or ctx is done, Receive takes a checkpoint of any new progress and keeps the
// newest checkpoint; see [Target.Checkpoints]. It also keeps the last checkpoint after an
// [*UnfitError], which the operator can fix. Any other error removes the staging directory. A
// killed process loses the work since its last checkpoint: 5 s or 64 MiB, whichever takes
// longer, or more if checkpoints are slow.
//
// r must return io.EOF only if the sender has confirmed that the stream is complete. Receive
// checks ctx between commands. To interrupt a blocked read, the caller must make r fail.
//
// An invalid stream yields an [*sendstream.Error]. Other errors wrap an errno (ENOSPC, EDQUOT)
// or one of:
//   - [ErrNoParent] if the parent is missing;
//   - [ErrModified] if the parent was modified locally;
//   - [ErrBusy] if the snapshot is already being received;
//   - [ErrNoCheckpoint] if no checkpoint matches s.From;
//   - [ErrExists], along with the snapshot, if it is already committed.
func (t *Target) Receive(ctx context.Context, s Spec, r io.Reader) (Received, error) {
	if err := errors.Join(s.check(), CheckCapabilities()); err != nil {
		return Received{}, fmt.Errorf("receive: %w", err)
	}
	got, err := t.receive(ctx, &s, r)
	if unfitErr, ok := errors.AsType[*UnfitError](err); ok {
		unfitErr.Cure = strings.Replace(unfitErr.Cure, poolPlaceholder, t.pool.Path(), 1)
	}
	if err != nil {
		return got, fmt.Errorf("receive %s from %s: %w", s.Share, s.SourceName, err)
	}
	t.log.Info("snapshot committed", "source", s.SourceName, "share", s.Share, "run", s.Run,
		"snapshot", s.Snapshot.String(), "bytes", got.StreamBytes, "resumed_bytes", got.ResumedBytes)
	return got, nil
}

func (t *Target) receive(ctx context.Context, s *Spec, r io.Reader) (Received, error) {
	replica, _, err := t.Find(ctx, s.Source, s.Share)
	if err != nil {
		return Received{}, err
	}
	if got, err := existing(replica, s); err != nil {
		// The caller will treat the snapshot as durable, but an earlier process may have died between
		// the rename and the transaction commit.
		if err := t.pool.Sync(); err != nil {
			return Received{}, err
		}
		return got, err
	}
	run, err := t.stage(s)
	if err != nil {
		return Received{}, err
	}
	got, err := run.execute(ctx, replica, r)
	run.keep = isResumable(err)
	run.close()
	if isFull(err) {
		t.awaitFreed(ctx)
	}
	return got, err
}

// reclaimTimeout limits how long a run that ran out of space waits for its space to be
// reclaimed.
const reclaimTimeout = 30 * time.Second

// awaitFreed waits for deleted data to be reclaimed, so that the caller does not find the pool
// filled by the failed run.
func (t *Target) awaitFreed(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reclaimTimeout)
	defer cancel()
	if err := t.pool.AwaitFreed(ctx); err != nil {
		t.log.Warn("deleted data may still occupy space", "error", err)
	}
}

// execute applies the stream, makes the snapshot durable and commits it.
func (r *run) execute(ctx context.Context, replica Replica, stream io.Reader) (Received, error) {
	err := r.apply(ctx, replica, stream)
	if err == nil && !r.spec.Bin.IsZero() {
		return r.commitBin(ctx)
	}
	if err == nil {
		err = r.persist(ctx, replica)
	}
	if err == nil {
		err = r.checkShared(ctx)
	}
	if err != nil {
		return Received{}, err
	}
	return r.commit(ctx, replica)
}

// isResumable reports whether a run that failed with err should keep its checkpoint. It should
// after an UnfitError, and after an interruption unless the stream is invalid or space ran
// out.
func isResumable(err error) bool {
	if _, ok := errors.AsType[*UnfitError](err); ok {
		return true
	}
	return isInterrupted(err) && !errors.Is(err, sendstream.ErrInvalid) && !isFull(err)
}

func isFull(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || errors.Is(err, sendstream.ErrTooMuch)
}

// existing returns an error if the replica already has the snapshot: ErrExists if it is
// intact, and otherwise ErrModified, because a second copy would hide the damage unless s asks for one.
func existing(replica Replica, s *Spec) (Received, error) {
	for _, have := range slices.Backward(replica.Snapshots) {
		if have.Snapshot != s.Snapshot {
			continue
		}
		if have.Modified && s.ReplaceModified {
			return Received{}, nil
		}
		if have.Problem != "" {
			return have, fmt.Errorf("%s: %w: %s", have.Dir, ErrModified, have.Problem)
		}
		return have, fmt.Errorf("%s: %w", have.Dir, ErrExists)
	}
	return Received{}, nil
}

// run is one attempt to receive a snapshot into a staging directory under incoming/.
type run struct {
	target   *Target
	spec     *Spec
	name     string   // name of the staging directory
	data     string   // name of the subvolume in it
	incoming *os.File // the incoming/ directory
	dir      *os.File // the staging directory
	base     *os.File // checkpoint to resume from, or nil
	newest   string   // name of the newest checkpoint in dir, or ""
	applied  *Applied // nil until the stream is fully applied
	bytes    int64    // stream length
	size     int64    // snapshot size; see Sidecar.SizeBytes
	sidecar  Sidecar  // as written to dir; zero until then

	supersedes *Received // the snapshot that the run repairs, or nil

	committed bool
	keep      bool // keep the newest checkpoint on close
}

// stage creates the staging directory for a run, or opens the checkpoint it resumes from.
func (t *Target) stage(s *Spec) (*run, error) {
	name := stagingName(s.Source, s.Share, s.Snapshot)
	if !t.claim(name) {
		return nil, fmt.Errorf("snapshot %v: %w", s.Snapshot, ErrBusy)
	}
	r := &run{target: t, spec: s, name: name, data: t.newDataName()}
	if err := r.open(); err != nil {
		r.closeFiles()
		return nil, err
	}
	return r, nil
}

func (r *run) open() error {
	var err error
	if r.incoming, err = r.target.pool.Dir(incomingName); err != nil {
		return err
	}
	if !r.spec.From.IsZero() {
		return r.resume()
	}
	if err := r.target.discard(r.incoming, r.name); err != nil {
		return err
	}
	if r.spec.Before.IsZero() { // an inserted snapshot replaces no checkpoint of a newer one
		r.target.discardSuperseded(r.spec, r.incoming, r.name)
	}
	r.dir, err = r.target.pool.Dir(incomingName, r.name)
	return err
}

// resume opens the checkpoint at spec.From and removes everything else from the staging
// directory. If no checkpoint matches, it removes nothing.
func (r *run) resume() error {
	dir, err := openDir(r.incoming, r.name)
	if isAbsent(err) {
		return ErrNoCheckpoint
	}
	if err != nil {
		return err
	}
	r.dir = dir
	c, err := newestCheckpoint(dir)
	if err != nil {
		return err
	}
	c.Snapshot = r.spec.Snapshot
	if c.At != r.spec.From || c.Identity != r.spec.identity() {
		return ErrNoCheckpoint
	}
	r.newest = c.name
	if _, err := r.target.discardExcept(dir, c.name); err != nil {
		return err
	}
	r.base, err = openDir(dir, c.name)
	return err
}

// apply applies the stream. A crash between here and the rename in commit leaves a directory
// in incoming/ that Sweep cleans up, even if its subvolume is sealed.
func (r *run) apply(ctx context.Context, replica Replica, stream io.Reader) error {
	parent, stubs, err := r.target.openParent(replica, r.spec)
	if err != nil {
		return err
	}
	if parent != nil {
		defer release(parent)
	}
	rd := sendstream.NewContinuation(stream, sendstream.Limits{MaxSpace: r.spec.MaxSpace}, r.spec.From)
	options := Options{
		Name: r.data, Want: r.spec.identity(), Parent: parent, Stubs: stubs, Progress: r.spec.Progress,
		Base: r.base, From: r.spec.From, Checkpoint: r.checkpoint, pace: r.target.pace,
		ReadClones: r.spec.Delta,
	}
	options.pace.maxBytes = r.spec.MaxUnsaved
	if r.spec.NoCheckpoints {
		options.Checkpoint = nil
	}
	if origin := r.spec.CloneSource; !origin.IsZero() {
		source, _, err := r.target.openBase(replica, r.spec, origin)
		if err != nil {
			return fmt.Errorf("clone source: %w", err)
		}
		defer release(source)
		options.OpenClone = func(u btrfs.UUID) (*os.File, error) {
			if u != origin {
				return nil, ruleError(ruleSource, fmt.Errorf("%v is not the snapshot, its parent or its clone source", u))
			}
			return openDir(source, ".")
		}
	}
	continuesReplica := parent != nil &&
		slices.ContainsFunc(replica.Snapshots, func(s Received) bool { return s.Snapshot == r.spec.Parent })
	if !continuesReplica {
		options.detach = r.target.detach
	}
	applied, err := Apply(ctx, r.dir, rd, options)
	if err != nil {
		return err
	}
	r.applied, r.bytes = applied, rd.Offset()
	return nil
}

// checkpoint creates a checkpoint and removes the previous one. Taking the snapshot commits
// the transaction, so the checkpoint is durable. Failures are logged and do not stop the run.
func (r *run) checkpoint(root *os.File, at sendstream.Position) {
	began, name, log := time.Now(), checkpointName(at, r.spec.identity()), r.target.log
	if r.target.pool.UsesRockstorNames() {
		name = rockstor.PrivateName(name)
	}
	if err := btrfs.CreateSnapshot(r.dir, name, root, true); err != nil {
		log.Warn("checkpoint not taken", "dir", r.name, "error", err)
		return
	}
	if r.newest != "" {
		if err := r.target.discard(r.dir, r.newest); err != nil {
			log.Warn("checkpoint not removed", "dir", r.name, "error", err)
		}
	}
	r.newest = name
	log.Debug("checkpoint taken", "dir", r.name, "bytes", at.Bytes, "took", time.Since(began))
}

func (r *run) seal() error { return Seal(r.applied, r.spec.Taken) }

// persist makes the snapshot and its sidecar durable.
func (r *run) persist(ctx context.Context, replica Replica) (err error) {
	if r.data != dataName {
		if err := alias.Add(r.dir, dataName, r.data); err != nil {
			return err
		}
	}
	if size, ok := inferSize(replica, r.spec, r.bytes); ok {
		r.size = size
		if err := r.saveSidecar(replica); err != nil {
			return err
		}
		return r.seal()
	}
	// Only data on disk can be measured, so the sidecar needs a sync of its own.
	if err := r.seal(); err != nil {
		return err
	}
	if r.size, err = btrfs.Size(ctx, r.applied.Root); err != nil {
		if ctx.Err() != nil {
			return &interruptedError{err}
		}
		return err
	}
	return errors.Join(r.saveSidecar(replica), r.target.pool.SyncFS())
}

// close releases the run and removes uncommitted data, except for the newest checkpoint if
// r.keep is set.
func (r *run) close() {
	defer r.closeFiles()
	if r.committed {
		return
	}
	if err := r.clear(); err != nil {
		r.target.log.Warn("staging not removed", "dir", r.name, "error", err)
	}
}

func (r *run) clear() error {
	if r.applied != nil {
		release(r.applied.Root)
		r.applied = nil
	}
	if r.keep && r.newest != "" {
		_, err := r.target.discardExcept(r.dir, r.newest)
		return err
	}
	return r.target.discard(r.incoming, r.name)
}

// closeFiles closes the run's files and releases its claim without changing anything on disk.
func (r *run) closeFiles() {
	if r.applied != nil {
		release(r.applied.Root)
	}
	for _, file := range []*os.File{r.base, r.dir, r.incoming} {
		if file != nil {
			release(file)
		}
	}
	r.target.unclaim(r.name)
}

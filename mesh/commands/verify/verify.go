// Package verify compares replicas with their sources and repairs them. Both sides read the same
// snapshot, and only digests and damaged ranges cross the network.
package verify

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/replication/target"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// MinInterval is the shortest interval between scheduled verifications.
const MinInterval = task.MinVerifySeconds * time.Second

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Runs    *runs.Set
	Limits  *runs.Limits
	Peers   *peers.Set
	Net     *stream.Endpoint
	Contact *contact.Service
	Log     *slog.Logger
	Now     func() time.Time // the wall clock

	Inventory  *inventory.Service
	Operations *operation.Set
	Gate       *target.Gate
	Vaults     *vaultpool.Set
	Restores   *restore.Service
	Holders    *places.Service
}

// Service verifies the replicas of an appliance. It is safe for concurrent use.
type Service struct {
	Deps

	reading atomic.Int64 // snapshots being read for targets

	inherited chan struct{} // see NoteInherited

	// Used only by StartDue.
	waitingSince time.Time                         // since when a verification has been due
	recheckedAt  map[inventory.ReplicaID]time.Time // when a damaged source was last checked for recovery
	suspectedAt  map[inventory.ReplicaID]time.Time // when checksum errors last started its verification
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{
		Deps: d, inherited: make(chan struct{}, 1), recheckedAt: map[inventory.ReplicaID]time.Time{},
		suspectedAt: map[inventory.ReplicaID]time.Time{},
	}
}

// startComparison starts to compare a replica and its parts with their source.
func (svc *Service) startComparison(ctx context.Context, r inventory.Replica, scope Scope) (*operation.Handle[*Result], error) {
	if r.Pool.IsVault() {
		return svc.startTree(ctx, r, compareDownloaded, scope)
	}
	return svc.startTree(ctx, r, compareOnly, scope)
}

// Running returns the running verification or repair of a replica, or nil.
func (svc *Service) Running(r inventory.Replica) *operation.Handle[*Result] {
	if tree := operation.Find[*Result](svc.Operations, r.Address+treeSuffix); tree != nil {
		return tree
	}
	return operation.Find[*Result](svc.Operations, r.Address)
}

func jobFor(r inventory.Replica, m mode) operation.Job {
	j := operation.Job{
		Kind: "verify", Subject: r.Address, Description: phrase.Sprintf("the verification of %s", phrase.Replica(r.Address)).String(),
		CancelHint: hint.Verify.For(r.Address).Switch("--cancel"),
	}
	switch m {
	case compareOnly, repairUnreadable:
	case compareDownloaded:
		j.Options = m // a scheduled verification downloads nothing
	case repairContent:
		j.Kind = "repair"
		j.Description = phrase.Sprintf("the repair of %s", phrase.Replica(r.Address)).String()
	case testRestore, testDownloaded:
		j.Description = phrase.Sprintf("the test restore of %s", phrase.Replica(r.Address)).String()
	}
	return j
}

// start starts the work of m on one replica.
func (svc *Service) start(ctx context.Context, r inventory.Replica, m mode) (*operation.Handle[*Result], error) {
	return operation.Start(ctx, svc.Operations, jobFor(r, m), func(ctx context.Context, o *operation.Operation) (*Result, error) {
		result, err := svc.verifyWhole(ctx, r, o, m)
		damaged, found := errors.AsType[*problem.Error](err)
		found = found && damaged.Code == problem.CodeReplicaDamaged
		switch {
		case found:
			event.ReplicaDamaged(r.Address, r.Pool.Name, damaged.Msg.String()).Publish(svc.Log)
			// Not part of the event, which read-only users can see.
			svc.Log.Warn("files that differ", "replica", r.Address, "found", damaged.Facts)
		case err == nil && result.Compared == "": // its source is offline
		case err == nil:
			event.ReplicaVerified(r.Address, r.Pool.Name, result.Compared, result.ReadBytes).Publish(svc.Log)
		case ctx.Err() == nil:
			svc.Log.Warn("replica not verified", "replica", r.Address, "pool", r.Pool.Name, "err", err)
		}
		return result, err
	})
}

// Quick checks one replica without reading its files. It fails if the newest snapshot is modified, or if damage
// is known.
func Quick(r inventory.Replica, writer inventory.Task) (*Result, error) {
	v, err := checkUnmodified(r, writer)
	if err != nil {
		return nil, err
	}
	if err := checkUndamaged(r); err != nil {
		return nil, err
	}
	return v, nil
}

// knownDamage returns the error for a snapshot that an earlier verification has marked.
func knownDamage(r inventory.Replica, s model.Snapshot) error {
	e := problem.Errorf(problem.CodeReplicaDamaged, "%s is damaged: an earlier verification found differences that affect snapshot %s.",
		phrase.Replica(r.Address), phrase.Snapshot(s.Name))
	if s.Problem != "" {
		e = e.Fact("%s", s.Problem)
	}
	for _, file := range s.Damage.Files {
		e = e.Fact("%s", file)
	}
	if r.Pool.IsVault() {
		return e.Hint(hint.TaskRun.For(r.Newest().Task).Switch("--wait"))
	}
	return e.Hint(hint.ReplicaRepair.For(r.Address))
}

// checkUnmodified checks that each snapshot is read-only and unchanged since it was received. Only a
// fault in the newest is an error, because later runs neither repair nor need older ones.
func checkUnmodified(r inventory.Replica, writer inventory.Task) (*Result, error) {
	v := new(Result)
	for _, s := range r.Snapshots {
		if s.Problem == "" {
			v.Unmodified++
			continue
		}
		v.Modified = append(v.Modified, ModifiedSnapshot{Name: s.Dir, Path: r.DataPath(s), Problem: s.Problem})
	}
	if newest := r.Newest(); newest.Problem != "" {
		return nil, fail.SnapshotModified(r.Address, newest.Dir, newest.Problem, resendHints(r, writer))
	}
	return v, nil
}

// writerOf returns the task that writes a replica, or the zero value if none is known.
func (svc *Service) writerOf(r inventory.Replica) inventory.Task {
	writer, _ := svc.Inventory.Current().Writer(r.Route())
	return writer
}

// resendHints returns the commands that send a replica again in full. A task that has stopped must first be resumed.
func resendHints(r inventory.Replica, writer inventory.Task) hint.List {
	newest := r.Newest()
	full := hint.TaskRun.For(newest.Task).Switch("--full").On(newest.SourceName)
	switch {
	case writer.IsSendingLast(), writer.HasSentLast():
		return hint.List{step.UndoHandover(writer.PoolName + ":" + writer.ShareName).On(newest.SourceName), full}
	case writer.Phase == task.Disabled && !writer.HasStoodDown():
		return hint.List{hint.TaskEnable.For(writer.Name).On(newest.SourceName), full}
	default:
		return hint.List{full}
	}
}

// compare compares the newest snapshot of a replica with the source and records the differences.
func (svc *Service) compare(
	ctx context.Context, r inventory.Replica, o *operation.Operation, m mode,
) (result *Result, found []digest.Difference, err error) {
	if result, err = checkUnmodified(r, svc.writerOf(r)); err != nil {
		return nil, nil, err
	}
	pool, leave, err := svc.Pools.Look(ctx, r.Pool)
	if err != nil {
		return nil, nil, err
	}
	defer leave()
	newest := r.Newest()
	defer svc.Catalog.InUse.Acquire(newest.UUID)()
	var c *comparison
	err = withTree(ctx, pool, r, m, func(root *os.File) error {
		c = svc.newComparison(r, root)
		if m >= repairUnreadable {
			c.limit = maxRepairs
		}
		o.CountWith(c.tree.Read)
		return svc.runComparison(ctx, r, c)
	})
	if err != nil {
		return result, nil, err
	}
	if len(c.found) == 0 {
		result.Compared, result.ReadBytes = newest.Dir, c.tree.Read()
	}
	err = svc.record(r, c.found, m == testRestore)
	// A failing pool may be read-only. The database then has the result.
	if err := svc.mark(ctx, pool, r, c.found); err != nil {
		svc.Log.Warn("damaged snapshots not marked", "replica", r.Address, "err", err)
	}
	if err != nil && len(c.found) > 0 {
		err = errors.Join(svc.differences(r, c.found, false, nil), err)
	}
	return result, c.found, err
}

// withTree calls read with the newest snapshot or, for a test, with a temporary restore of it.
func withTree(ctx context.Context, pool *pools.Pool, r inventory.Replica, m mode, read func(*os.File) error) error {
	if m == testRestore {
		return pool.Try(ctx, r.Newest(), read)
	}
	root, err := pool.OpenUUID(r.Newest().UUID)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	return read(root)
}

// newComparison prepares to compare the tree at root with the source's copy of the newest snapshot.
func (svc *Service) newComparison(r inventory.Replica, root *os.File) *comparison {
	newest := r.Newest()
	c := &comparison{tree: digest.New(root, newest.Stubs), of: wire.DigestQuery{Share: r.Share, Snapshot: newest.Snapshot}}
	c.ask = func(ctx context.Context, q wire.DigestQuery, hear func(wire.Digests) error) error {
		return svc.AskSource(ctx, r.ID.Source, q, hear)
	}
	return c
}

// AskSource requests digests or pieces of a file from the source of a replica, and calls hear with each message.
func (svc *Service) AskSource(ctx context.Context, source certs.ID, q wire.DigestQuery, hear func(wire.Digests) error) error {
	if source == svc.Me { // a copy on another disk
		return svc.TellDigests(ctx, source, q, hear)
	}
	return svc.Net.Digests(ctx, source, q, svc.paced(ctx, source, "", hear))
}

func (svc *Service) runComparison(ctx context.Context, r inventory.Replica, c *comparison) error {
	defer svc.throttle(ctx, c.tree, func() {})()
	tries := 0
	if svc.Peers.Connected(r.ID.Source) { // retry only if the source was reachable at the start
		tries = 15
	}
	if err := c.runWithRetries(ctx, tries); err != nil {
		return svc.explain(r, err)
	}
	return nil
}

func (svc *Service) explain(r inventory.Replica, err error) error {
	return svc.explainAt(r.ID.Source, err)
}

func (svc *Service) explainAt(peer certs.ID, err error) error {
	return svc.Contact.Explainer(peer, state.Task{}).Explain(err)
}

// runWithRetries runs the comparison and resumes it after a lost connection. It gives up after
// maxRetries attempts in a row without progress.
func (c *comparison) runWithRetries(ctx context.Context, maxRetries int) error {
	for tries := 0; ; tries++ {
		before := c.next
		err := c.run(ctx)
		if c.next != before {
			tries = 0
		}
		isLost := errors.Is(err, stream.ErrLost) || errors.Is(err, stream.ErrGoodbye) || errors.As(err, new(*stream.UnreachableError))
		if !isLost || tries == maxRetries {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(20 * time.Second):
		}
	}
}

// maxFileHints limits the damaged source files for which a restore command is shown.
const maxFileHints = 3

// differences returns an error that lists the differences and the side whose disks are at fault.
// repairErr is the reason why a repair failed, if one was tried.
func (svc *Service) differences(r inventory.Replica, all []digest.Difference, suggestRepair bool, repairErr error) *problem.Error {
	newest := r.Newest()
	writer := svc.writerOf(r)
	isRelayed := writer.Kind == lifecycle.Relay
	var found []string
	var fault []phrase.Text
	var hints, fileHints hint.List
	at := map[digest.What]bool{}
	for i, d := range all {
		at[d.What] = true
		if i < maxDifferences {
			found = append(found, d.String())
		}
		if d.What == digest.DamagedThere && !isRelayed && len(fileHints) < maxFileHints {
			file := shell.EscapePath(r.ShareName() + "/" + d.Path)
			fileHints = append(fileHints, hint.Restore.For(file).Switch("--overwrite").Switch("--force").On(r.From))
		}
	}
	if repairErr != nil { // among the file names, because it may contain one
		found = append(found, "the repair failed: "+repairErr.Error())
	}
	if suggestRepair {
		hints = append(hints, hint.ReplicaRepair.For(r.Address))
	}
	if at[digest.DamagedHere] {
		fault = append(fault, phrase.Sprintf("the replica is damaged in %s on %s", phrase.Pool(r.Pool.Name), svc.Peers.NameOf(svc.Me)))
		hints = append(hints, hint.Shell("sudo btrfs scrub start %s", r.Pool.Path))
	}
	switch {
	case at[digest.DamagedThere] && isRelayed:
		fault = append(fault, phrase.Sprintf("the replica that %s relays is damaged on its disks", r.From))
		hints = append(hints, hint.ReplicaRepair.For(writer.ShareName).On(r.From))
	case at[digest.DamagedThere]:
		fault = append(fault, phrase.Sprintf("the source is damaged on the disks of %s", newest.SourceName))
		hints = append(hints, hint.Restore.For(newest.Task).With("--as", r.Share+"-restored").On(r.From))
	default: // a full run cannot read a damaged source
		hints = append(hints, resendHints(r, writer)...)
	}
	count := quantity.Count(int64(len(all)), "difference")
	if len(all) >= maxDifferences {
		count = "at least " + count
	}
	return fail.ReplicaDiffers(r.Address, newest.SourceName, newest.Dir, count, found, fault, append(hints, fileHints...))
}

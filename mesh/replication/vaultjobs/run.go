package vaultjobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/ignore"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/stream/wire"
	"btrmesh/vault/backend"
)

// Session is the vault's side of one run.
type Session struct {
	svc     *Service
	vault   *vaultpool.Vault
	task    state.Task
	entries []catalog.Entry // of the replica, oldest first
	keep    string          // as in wire.Have

	pins      wire.Pins // see FollowPins
	lacksPins bool

	unthinned model.Unthinned
}

// Begin opens the vault of a task and lists its replica from the local record.
func (svc *Service) Begin(ctx context.Context, t state.Task) (*Session, error) {
	if err := svc.consult(ctx, t); err != nil {
		return nil, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, t.TargetDisk, t.TargetPool)
	if err != nil {
		return nil, err
	}
	defer leave()
	v, err := svc.Vaults.OfPool(t.TargetPool)
	if err != nil {
		return nil, err
	}
	if stored := v.State(); stored.StoredOn == t.Pool {
		return nil, fail.VaultOnSource(string(stored.Location), t.PoolName)
	}
	if v.View().Evidence.Unchecked { // its first check has waited for a task
		svc.Vaults.RequestAttention()
	}
	s := &Session{svc: svc, vault: v, task: t}
	if replica, exists := v.Replica(t.Replica()); exists {
		if s.entries, err = svc.Catalog.In(pool).ReplicaEntries(replica); err != nil {
			return nil, err
		}
		known, err := state.Read(svc.Store, s.record)
		if err != nil {
			return nil, fmt.Errorf("read replica: %w", err)
		}
		route := inventory.Route{Target: svc.Me, Pool: t.TargetPool, Key: inventory.ReplicaKey(t.Replica())}
		s.keep = cmp.Or(known.Keep, inventory.WriterAmong(v.State().Inherited.Tasks, route).Settings.KeepTarget)
	}
	return s, nil
}

// Have returns the snapshots that the run may build on, as a target reports them. Those that have lost data are among
// them, because building on one uploads that data again.
func (s *Session) Have() wire.Have {
	have := wire.Have{Keep: s.keep, Thins: true}
	for _, e := range slices.Backward(s.entries) {
		if got := e.Received; e.IsUnmodified() && len(have.Snapshots) < wire.MaxHeld {
			have.Snapshots = append(have.Snapshots, wire.Held{
				UUID: got.Snapshot, CTransID: got.CTransID, Taken: got.Taken, Run: got.Run, Received: got.Received, Bytes: got.StreamBytes,
			})
		}
	}
	return have
}

// FollowPins gives the replica the pins of its share, now and after Store. A failure stops retention, but not the run.
func (s *Session) FollowPins(stated wire.Pins) {
	s.pins = stated
	replica, _ := s.vault.Replica(s.task.Replica())
	if err := s.svc.Catalog.In(s.vault.Pool()).FollowPins(replica.Snapshots, stated); err != nil {
		s.lacksPins = true
		s.svc.Log.Warn("pins not stored", "task", s.task.Name, "err", err)
	}
}

// IsDamaged reports whether the newest snapshot needs a successor even if the share is unchanged.
func (s *Session) IsDamaged() bool {
	return len(s.entries) > 0 && !s.entries[len(s.entries)-1].IsIntact()
}

// HasOtherFilter reports whether the newest snapshot leaves out other files than f does.
func (s *Session) HasOtherFilter(f ignore.Filter) bool {
	return len(s.entries) > 0 && s.entries[len(s.entries)-1].Provenance.Ignored != f
}

// Confirm notes that the newest snapshot still equals the share.
func (s *Session) Confirm(asOf time.Time) error {
	if err := s.checkTrusted(); err != nil {
		return err
	}
	newest := s.entries[len(s.entries)-1].Received
	known, err := state.Read(s.svc.Store, s.record)
	if err != nil {
		return err
	}
	s.svc.Fresh.Note(runs.FreshKey{Source: s.svc.Me, Pool: s.vault.View().UUID, Share: s.task.Replica()}, asOf)
	if s.indexed(known, newest, known.FreshAt) == known {
		return nil
	}
	return s.index(newest, asOf)
}

// Upload is the snapshot of a run.
type Upload struct {
	Pool       *pools.Pool
	Snapshot   btrfs.Snapshot
	Parent     btrfs.Snapshot // zero in a full run
	Provenance string
	Ignore     ignore.Filter // as in Provenance
	Parts      []string      // see backup.Request
	VisitsAll  bool          // unchanged files need new nodes too
	Run        uint64
	AsOf       time.Time
	Thin       func(context.Context) *wire.Thinning // returns nil unless the run may delete snapshots to make room
	Meter      *vaultpool.Meter
	Waiting    func() // called if the rest of the run needs neither the disk nor much bandwidth
}

// Hold makes Store and Tidy share their lock and listings until release is called.
func (s *Session) Hold(ctx context.Context) (release func()) { return s.vault.Hold(ctx) }

// Store writes a snapshot. When it returns nil, the snapshot is durable and has been read back in part.
func (s *Session) Store(ctx context.Context, u Upload) error {
	setup, err := s.svc.setupFor(s.vault)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(s.entries, func(e catalog.Entry) bool { return e.Origin == u.Parent.Origin })
	if i >= 0 {
		defer s.svc.Catalog.InUse.Acquire(s.entries[i].Local)()
	}
	upload := vaultpool.Upload{
		Subject: s.subjectOf(u), Pool: u.Pool, Snapshot: u.Snapshot.UUID, Parent: u.Parent.UUID, Setup: setup,
		Distrust: u.VisitsAll || s.IsDamaged() || (i >= 0 && !s.entries[i].IsIntact()), Reread: s.task.FullRequested,
		Limit: s.svc.Limits.Task(s.task.Name), Meter: u.Meter, Waiting: u.Waiting, Ignore: u.Ignore, Parts: u.Parts,
	}
	got, err := s.storeOrReclaim(ctx, upload, u.Thin)
	isFull := errors.Is(err, backend.ErrFull)
	if isFull || err == nil {
		s.svc.changeCare(s.vault, func(c *care) { c.isFull = isFull })
	}
	if isFull {
		s.svc.Vaults.RequestAttention() // for a prune
		s.noteShortage(ctx, upload)
	}
	if err != nil {
		return err
	}
	s.svc.shortages.Clear(s.route())
	s.FollowPins(s.pins)
	return s.index(got, u.AsOf)
}

func (s *Session) subjectOf(u Upload) receive.Subject {
	t := s.task
	subject := receive.Subject{
		Source: s.svc.Me.String(), SourceName: s.svc.Name(), Share: t.Replica(), ShareUUID: t.ShareUUID, Task: t.Name, Run: u.Run,
		Snapshot: u.Snapshot.Origin, CTransID: u.Snapshot.CTransID, Parent: u.Parent.Origin, Taken: u.Snapshot.Time,
		Lineage: shares.Lineage(t), Guarded: true, Provenance: u.Provenance, Arrived: s.svc.Now(),
	}
	if !t.Set.IsZero() {
		subject.Set = t.Set
		subject.SetPath = t.Share
	}
	return subject
}

// applyRetention applies the task's retention although its run has failed, and reports whether that deleted snapshots.
func (s *Session) applyRetention(ctx context.Context) (hasDeleted bool, err error) {
	if len(s.entries) == 0 || s.lacksPins {
		return false, nil
	}
	newest := s.entries[len(s.entries)-1]
	if newest.Lineage != shares.Lineage(s.task) { // the policy is that of an unrelated share
		return false, nil
	}
	err = s.svc.retain(ctx, s.vault, s.task.Replica(), s.task.KeepTarget)
	replica, _ := s.vault.Replica(s.task.Replica())
	return len(replica.Snapshots) < len(s.entries), err
}

// Tidy follows a successful Store. It clears the marks of the snapshots that the run has healed, and applies the guard
// and the retention policy.
func (s *Session) Tidy(ctx context.Context) error {
	if s.IsDamaged() {
		if err := s.svc.reassess(ctx, s.vault, s.task.Replica()); err != nil {
			return err
		}
	}
	if s.lacksPins {
		return nil
	}
	err := s.svc.retain(ctx, s.vault, s.task.Replica(), s.task.KeepTarget)
	if len(s.svc.Inventory.AttacksOn(s.task.ShareUUID)) > 0 { // this appliance may be lost before the next upkeep
		err = errors.Join(err, s.svc.saveManifest(ctx, s.vault))
	}
	return err
}

// record reads the entry of the replica in the database, which may be zero.
func (s *Session) record(tx *state.Tx) (state.Replica, error) {
	known, _, err := tx.Replica(s.svc.Me, s.vault.View().UUID, s.task.Replica())
	return known, err
}

// index stores the entry of the replica.
func (s *Session) index(newest receive.Received, asOf time.Time) error {
	err := s.svc.Store.Update(func(tx *state.Tx) error {
		known, err := s.record(tx)
		if err != nil {
			return err
		}
		return tx.PutReplica(s.indexed(known, newest, asOf))
	})
	if err != nil {
		return fmt.Errorf("record the replica: %w", err)
	}
	return nil
}

// indexed returns the entry of the replica with its newest snapshot and the settings of the task.
func (s *Session) indexed(r state.Replica, newest receive.Received, asOf time.Time) state.Replica {
	t := s.task
	if r.Snapshot != newest.Snapshot {
		r.Snapshot = newest.Snapshot
		r.LastReceived = newest.Received
		r.LastRun = newest.Run
		r.Damaged = false // the marks of the snapshots say what remains
	}
	r.Source = s.svc.Me
	r.Share = t.Replica()
	r.Pool = s.vault.View().UUID
	r.PoolName = t.TargetPool
	r.Task = t.Name
	r.EverySeconds = uint32(t.EverySeconds)
	r.VerifyEverySeconds = uint32(t.VerifyEverySeconds)
	r.Keep = t.KeepTarget
	r.FreshAt = asOf
	r.FirstReceived = cmp.Or(r.FirstReceived, newest.Received)
	r.Called = ""
	if t.Share != r.Share {
		r.Called = t.Share
	}
	return r
}

package vaultpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/internal/stall"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/sftp"
)

const (
	// CheckInterval is the time between two checks of a vault's files.
	CheckInterval = 24 * time.Hour
	// MaxCheckAge is how long a check confirms the copies in a vault.
	MaxCheckAge = 2 * CheckInterval

	probeTimeout = time.Minute
)

// Probe finds out whether the vault can be used. It only lists the key files, and the snapshot files of a server, unless
// they have changed, so that an idle disk can sleep.
func (v *Vault) Probe(ctx context.Context) { v.probeIf(ctx, func(Status) bool { return true }) }

// probeIf is like Probe, if isNeeded still holds once the earlier probes have ended.
func (v *Vault) probeIf(ctx context.Context, isNeeded func(Status) bool) {
	done, err := await(ctx, v.probing)
	if err != nil {
		return
	}
	defer done()
	before := v.Status()
	if !isNeeded(before) {
		return
	}
	err = v.probe(ctx, before.IsQuestioned())
	if ctx.Err() != nil {
		return
	}
	v.setProblem(err)
	v.changeStatus(func(s *Status) {
		s.ProbedAt = time.Now()
		s.answered = before.questions
		s.seenRemounts = before.remounts
		if err == nil {
			s.AnsweredAt = v.set.Now()
		}
	})
}

func (v *Vault) probe(ctx context.Context, isQuestioned bool) error {
	var differs bool
	var comparing sync.WaitGroup
	switch kind := v.State().Location.Kind(); {
	case isQuestioned:
		comparing.Go(func() { differs = !v.looksUnchanged(ctx) })
	case kind == OnSSHServer, kind == OnRESTServer: // it may return to an older image between two probes, and bills no request
		comparing.Go(func() { differs = !v.listsAllSnapshots(ctx) })
	}
	keyFiles, err := v.contact(ctx)
	comparing.Wait()
	if err != nil {
		return err
	}
	stamp, err := v.readStamp(ctx)
	if err != nil {
		return err
	}

	v.mu.Lock()
	isSame := keyFiles == v.keyFiles && !v.status.ProbedAt.IsZero() && !v.state.Inherited.IsUnread
	problem := v.status.Problem
	v.keyFiles = keyFiles
	v.mu.Unlock()
	isSameDirectory := problem == nil && !v.State().isNewStamp(stamp)
	if isSame && !differs && (isSameDirectory || isOtherVault(problem)) {
		return problem
	}
	r, err := v.open(ctx)
	if err != nil {
		return err
	}
	err = r.Read(ctx, func(ctx context.Context, reader *repo.Reader) error {
		if differs || problem != nil { // after an outage, another disk may be in its place
			if err := reader.NoticeLosses(ctx); err != nil {
				return err
			}
		}
		if v.State().Inherited.IsUnread { // the manifest of the takeover follows in this round
			return v.reconcileOnce(ctx, reader)
		}
		return v.reconcile(ctx, reader)
	})
	stored := r.StoredBytes()
	lock, isLocked := errors.AsType[*repo.LockedError](err)
	v.changeStatus(func(s *Status) {
		s.StoredBytes = stored
		s.lock = lock
	})
	storageWorks := err == nil || isLocked || errors.Is(err, errTakenOver)
	if !storageWorks {
		return err
	}
	if err := v.noteStamp(stamp); err != nil {
		return err
	}
	return v.checkKey(ctx, r)
}

// listsAllSnapshots reports whether the storage confirms each snapshot that counts as a copy. It takes no lock, and the runs
// that add or delete snapshots meanwhile do not affect its answer.
func (v *Vault) listsAllSnapshots(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	expected := v.allSnapshots()
	listed, err := v.listSnapshotFiles(ctx)
	return err == nil && !slices.ContainsFunc(expected, func(s snapshot) bool {
		now, isKnown := v.snapshot(s.Facts.Local)
		return isKnown && now.Presence == present && !listed[now.File]
	})
}

// listSnapshotFiles needs no session, and does not retry for long.
func (v *Vault) listSnapshotFiles(ctx context.Context) (map[format.ID]bool, error) {
	listed := map[format.ID]bool{}
	err := impatient(v.storage).List(ctx, backend.Snapshot, func(file backend.Info) error {
		if id, err := format.ParseID(file.Name); err == nil && !v.isIgnored(id) {
			listed[id] = true
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	return listed, nil
}

// contact returns the names of the key files, and measures the storage.
func (v *Vault) contact(ctx context.Context) (string, error) {
	v.changeStatus(func(s *Status) { s.AskedAt = time.Now() })
	defer v.changeStatus(func(s *Status) { s.AskedAt = time.Time{} })
	ctx, cancel := context.WithTimeoutCause(ctx, probeTimeout, fmt.Errorf("%w: it did not answer within a minute", backend.ErrUnavailable))
	defer cancel()
	var names []string
	err := impatient(v.storage).List(ctx, backend.Key, func(file backend.Info) error {
		names = append(names, file.Name)
		return nil
	})
	if err != nil {
		return "", cmp.Or(context.Cause(ctx), err)
	}
	slices.Sort(names)
	if err := v.findServedDirectory(ctx, names); err != nil {
		return "", cmp.Or(context.Cause(ctx), err)
	}
	if err := v.measureSpace(ctx); err != nil {
		return "", err
	}
	return strings.Join(names, " "), v.findDisk(ctx)
}

// measureSpace updates Space, InMemory and serverMount in Status. It fails only if the storage hangs or cannot be reached.
func (v *Vault) measureSpace(ctx context.Context) error {
	terms, _ := v.Terms() // zero unless the vault is at a friend's
	space := SpaceAtFriend(terms)
	inMemory := terms.InMemory
	serverMount := v.Status().serverMount
	if server, isSSH := impatient(v.storage).(*sftp.Client); isSSH {
		measured, err := server.FileSystem(ctx)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		space = Space{Free: measured.Free, Total: measured.Total}
		if serverMount, err = v.set.mountWithID(ctx, measured.LocalID); err != nil {
			return err
		}
	}
	err := v.inLocalFileSystem(ctx, serverMount, func(path string) error {
		inMemory = backend.IsInMemory(path)
		if path == serverMount { // measuring it is up to the server
			return nil
		}
		free, total, err := backend.NewDir(path).Space(ctx)
		if err != nil {
			v.set.Log.Debug("space not measured", "vault", v.name, "err", err)
		}
		space = Space{Free: free, Total: total}
		return nil
	})
	if err != nil {
		return err
	}
	v.changeStatus(func(s *Status) {
		s.Space = space
		s.InMemory = inMemory
		s.serverMount = serverMount
	})
	return nil
}

// setProblem records why the vault cannot be used, or that it can.
func (v *Vault) setProblem(problem error) {
	before := v.View()
	v.changeStatus(func(s *Status) { s.Problem = problem })
	v.storeOutage(problem)
	v.announce(before)
}

// announce publishes a change of the vault's availability.
func (v *Vault) announce(before pools.View) {
	now := v.View()
	switch {
	case now.State == before.State:
		return
	case now.IsOpen():
		event.PoolMounted(now.Name, now.Path).Publish(v.set.Log)
	default:
		event.PoolGone(now.Name, now.Path, string(now.State), now.Problem, now.Hints).Publish(v.set.Log)
	}
	v.set.Changed()
}

// View returns the state of the vault as that of a pool. It does no I/O.
func (v *Vault) View() pools.View {
	state, status := v.State(), v.Status()
	view := pools.View{
		Name: v.PoolName(), Path: string(state.Location), UUID: state.poolUUID(), State: control.PoolOpen,
		Evidence: pools.VaultEvidence{
			Unconfirmed: !state.IsConfirmed(),
			Unchecked:   v.set.Now().Sub(state.CheckedAt).Abs() > MaxCheckAge || v.IsSuspect(),
			InMemory:    status.InMemory,
		},
		StoredOn: state.StoredOn, VaultDisk: status.disk,
	}
	problem := status.Problem
	switch {
	case problem != nil:
		view.State = control.PoolAbsent
		view.Refuses = isAccessRefused(problem)
		if state.Location.IsDirectory() {
			view.Refuses = isDiskError(problem)
		}
		if errors.Is(problem, stall.ErrSilent) {
			view.Stall = stall.ErrSilent
		}
	case state.TakenOverBy != "":
		view.State = control.PoolReadOnly
		problem = errTakenOver
	default:
		return view
	}
	view.Problem, view.Hints = v.describe(problem)
	return view
}

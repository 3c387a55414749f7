package vaultpool

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/vault/backend"
	"btrmesh/internal/vault/repo"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/support/event"
	"btrmesh/mesh/pools"
)

const (
	// CheckInterval is the time between two checks of a vault's files.
	CheckInterval = 24 * time.Hour
	// MaxCheckAge is how long a check confirms the copies in a vault.
	MaxCheckAge = 2 * CheckInterval

	probeTimeout = time.Minute
)

// Probe finds out whether the vault can be used. It only lists the key files unless they have changed, so that an
// idle disk can sleep.
func (v *Vault) Probe(ctx context.Context) {
	done, err := await(ctx, v.probing)
	if err != nil {
		return
	}
	defer done()
	err = v.probe(ctx)
	if ctx.Err() != nil {
		return
	}
	v.changeStatus(func(s *Status) { s.ProbedAt = time.Now() })
	v.setProblem(err)
}

func (v *Vault) probe(ctx context.Context) error {
	keyFiles, err := v.listKeyFiles(ctx)
	if err != nil {
		return err
	}
	v.measureSpace()
	inMemory := v.isInMemory()
	v.changeStatus(func(s *Status) { s.InMemory = inMemory })
	v.mu.Lock()
	isSame := keyFiles == v.keyFiles && !v.status.ProbedAt.IsZero() && !v.state.Inherited.IsUnread
	problem := v.status.Problem
	v.keyFiles = keyFiles
	v.mu.Unlock()
	if isSame && (problem == nil || isOtherVault(problem)) {
		return problem
	}
	r, err := v.open(ctx)
	if err != nil {
		return err
	}
	err = r.Read(ctx, v.reconcile)
	stored := r.StoredBytes()
	v.changeStatus(func(s *Status) { s.StoredBytes = stored })
	if errors.As(err, new(*repo.LockedError)) || errors.Is(err, errTakenOver) { // the storage works
		return nil
	}
	return err
}

func (v *Vault) listKeyFiles(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var names []string
	err := impatient(v.storage).List(ctx, backend.Key, func(file backend.Info) error {
		names = append(names, file.Name)
		return nil
	})
	slices.Sort(names)
	return strings.Join(names, " "), err
}

func (v *Vault) isInMemory() bool {
	if at := v.State().Location; at.IsDirectory() {
		return backend.IsInMemory(string(at))
	}
	terms, _ := v.Terms()
	return terms.InMemory
}

func (v *Vault) measureSpace() {
	if terms, isAtFriend := v.Terms(); isAtFriend {
		v.changeStatus(func(s *Status) { s.Space = Space{Free: max(terms.Quota-terms.Used, 0), Total: terms.Quota} })
		return
	}
	dir, isDir := v.storage.(*backend.Dir)
	if !isDir {
		return
	}
	free, total, err := dir.Space()
	if err != nil {
		v.set.Log.Debug("space not measured", "vault", v.name, "err", err)
	}
	v.changeStatus(func(s *Status) { s.Space = Space{Free: free, Total: total} })
}

// setProblem records why the vault cannot be used, or that it can.
func (v *Vault) setProblem(problem error) {
	before := v.View()
	v.changeStatus(func(s *Status) { s.Problem = problem })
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
		Place: pools.Place{Name: v.PoolName(), Path: string(state.Location)}, UUID: state.poolUUID(), State: control.PoolOpen,
		Evidence: pools.VaultEvidence{
			Unconfirmed: state.ConfirmedAt.IsZero(),
			Unchecked:   v.set.Now().Sub(state.CheckedAt).Abs() > MaxCheckAge,
			InMemory:    status.InMemory,
		},
	}
	problem := status.Problem
	switch {
	case problem != nil:
		view.State = control.PoolAbsent
	case state.TakenOverBy != "":
		view.State = control.PoolReadOnly
		problem = errTakenOver
	default:
		return view
	}
	view.Problem, view.Hints = v.describe(problem)
	return view
}

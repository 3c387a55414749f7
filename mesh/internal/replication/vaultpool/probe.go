package vaultpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/stall"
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
	keyFiles, err := v.contact(ctx)
	if err != nil {
		return err
	}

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
	if err == nil || errors.As(err, new(*repo.LockedError)) || errors.Is(err, errTakenOver) { // the storage works
		return v.checkKey(ctx, r)
	}
	return err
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
	return strings.Join(names, " "), v.measureSpace(ctx)
}

// measureSpace updates Status.Space and Status.InMemory. It fails only if the storage hangs.
func (v *Vault) measureSpace(ctx context.Context) error {
	terms, _ := v.Terms() // zero unless the vault is at a friend's
	space := Space{Free: max(terms.Quota-terms.Used, 0), Total: terms.Quota}
	inMemory := terms.InMemory
	err := v.InDirectory(ctx, func(path string) error {
		free, total, err := backend.NewDir(path).Space(ctx)
		if err != nil {
			v.set.Log.Debug("space not measured", "vault", v.name, "err", err)
		}
		space = Space{Free: free, Total: total}
		inMemory = backend.IsInMemory(path)
		return nil
	})
	if err != nil {
		return err
	}
	v.changeStatus(func(s *Status) {
		s.Space = space
		s.InMemory = inMemory
	})
	return nil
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
			Unconfirmed: !state.IsConfirmed(),
			Unchecked:   v.set.Now().Sub(state.CheckedAt).Abs() > MaxCheckAge,
			InMemory:    status.InMemory,
		},
	}
	problem := status.Problem
	switch {
	case problem != nil:
		view.State = control.PoolAbsent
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

package vaultpool

import (
	"context"
	"errors"

	"btrmesh/internal/stall"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/sftp"
)

// Two kinds of failure keep the copies in a vault from counting, and both outlast a restart. An outage ends when a probe
// succeeds. A suspicion that data is lost or unreadable ends only when a check has read the files in question.
// Evidence belongs to the storage that gave it, so a new location counts only after its own check.

// noteOutcome records what a session has learnt about the storage. Every session of every command ends here.
func (v *Vault) noteOutcome(ctx context.Context, err error) {
	if v.showsDamage() {
		v.suspect()
	}
	switch {
	case ctx.Err() != nil:
	case errors.Is(err, backend.ErrDenied) && !errors.Is(err, sftp.ErrLoginRefused): // reading may still be allowed
		v.Question()
		v.Probe(ctx)
	case isOutage(err):
		v.setProblem(err)
	case err != nil:
	case v.Status().Problem != nil: // the session has outlasted the outage
		v.startProbe(ctx)
	default:
		v.changeStatus(func(s *Status) { s.AnsweredAt = v.set.Now() })
	}
}

func (v *Vault) showsDamage() bool {
	r := v.opened()
	return r != nil && r.NeedsCheck()
}

// requestCheck records a sign of damage, and makes the next upkeep check the vault.
func (v *Vault) requestCheck() error {
	if v.State().IsSuspect {
		return nil
	}
	defer v.set.RequestAttention()
	return v.Update(func(s *State) {
		s.NeedsCheck = true
		s.IsSuspect = true
	})
}

func (v *Vault) suspect() {
	if err := v.requestCheck(); err != nil {
		v.set.Log.Warn("sign of damage not stored", "vault", v.name, "err", err)
	}
}

// IsSuspect reports whether there is a sign of damage that no check has cleared up. It does no I/O.
func (v *Vault) IsSuspect() bool { return !v.isVisited && (v.State().IsSuspect || v.showsDamage()) }

// AwaitsFirstCheck reports whether a check is due, and none has finished at the present location. It does no I/O.
func (v *Vault) AwaitsFirstCheck() bool {
	state := v.State()
	return state.NeedsCheck && state.CheckedAt.IsZero()
}

// tellWriter passes the outcome of a visitor's session on, if this appliance writes the visited vault itself.
func (v *Vault) tellWriter(ctx context.Context, err error) {
	visited := v.State()
	isPresentState := visited.RevivedTo.IsZero()
	hasDamage := v.showsDamage() || IsDamage(err)
	if !isPresentState || (err == nil && !hasDamage) {
		return
	}
	for _, own := range v.set.All() {
		state := own.State()
		switch {
		case state.ID == visited.ID && hasDamage:
			own.suspectFiles(ctx, v.opened().Suspects())
		case state.Location == visited.Location: // the visitor may only have the wrong login
			own.Question()
			own.Probe(ctx)
		}
	}
}

// compareWithWriter suspects the vault of this appliance in which a visitor has not found every snapshot.
func (v *Visit) compareWithWriter(ctx context.Context) {
	visited := v.State()
	own := v.set.withID(visited.ID)
	if own == nil || own.State().Location != visited.Location || !visited.RevivedTo.IsZero() {
		return
	}
	var unseen []format.ID
	for _, s := range own.allSnapshots() {
		if _, found := v.snapshot(s.Facts.Local); !found && s.Presence == present {
			unseen = append(unseen, s.File)
		}
	}
	if len(unseen) > 0 {
		own.suspectFiles(ctx, unseen)
	}
}

func (v *Vault) suspectFiles(ctx context.Context, files []format.ID) {
	v.suspect()
	_ = v.use(ctx, func(r *repo.Repository) error { // it records its own failure
		r.Suspect(files...)
		return nil
	})
}

// storedOutage returns the problem that the vault had when the daemon stopped, or nil.
func storedOutage(s State) error {
	if s.Outage == "" {
		return nil
	}
	return outageError(s.Outage)
}

type outageError string

func (e outageError) Error() string { return string(e) }
func (outageError) Unwrap() error   { return backend.ErrUnavailable }

// storeOutage writes the beginning and the end of an outage. A missing directory needs no record, because it is probed
// before its first listing.
func (v *Vault) storeOutage(problem error) {
	state := v.State()
	outage := ""
	if problem != nil && (!state.Location.IsDirectory() || errors.Is(problem, stall.ErrSilent)) {
		outage = problem.Error()
	}
	if (outage == "") == (state.Outage == "") {
		return
	}
	if err := v.Update(func(s *State) { s.Outage = outage }); err != nil {
		v.set.Log.Warn("outage not stored", "vault", v.name, "err", err)
	}
}

package api

import (
	"context"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// OwnerStatus describes the ownership of this appliance.
func (a *API) OwnerStatus(context.Context, control.None) (control.Owner, error) {
	stored, err := a.Owner.Stored()
	if err != nil {
		return control.Owner{}, err
	}
	shown := control.Owner{Appliance: a.Name(), Owned: stored.Record.Exists(), ReceiveInto: stored.Grant.PoolName}
	if shown.Owned {
		shown.Key = stored.Record.KeyID().Short()
	}
	others, err := a.Owner.Others()
	if err != nil {
		return control.Owner{}, err
	}
	for _, m := range a.Peers.Others() {
		if slices.ContainsFunc(others, func(p state.Peer) bool { return p.ID == m.ID }) {
			shown.Others = append(shown.Others, m.Name)
		} else {
			shown.Foreign = append(shown.Foreign, m.Name)
		}
	}
	return shown, nil
}

// ClaimOwner gives this appliance to an owner.
func (a *API) ClaimOwner(ctx context.Context, req control.ClaimOwner) (control.Owner, error) {
	before, err := a.ownerForAdministrator(ctx)
	if err != nil {
		return control.Owner{}, err
	}
	grant, err := a.ownersGrant(ctx, req.ReceiveInto, req.QuotaBytes)
	if err != nil {
		return control.Owner{}, err
	}
	var generated string
	switch {
	case req.Passphrase != "":
		err = a.Owner.Claim(ctx, req.Passphrase, grant)
	case before.Owned:
		err = a.Owner.Choose(ctx, grant)
	default:
		generated, err = a.Owner.Create(ctx, grant)
	}
	if err != nil {
		return control.Owner{}, err
	}
	after, err := a.ownerAfter(ctx, before, generated)
	if err != nil || req.Passphrase == "" {
		return after, err
	}
	after.Replaced, err = a.succeedEverywhere(ctx, req.Passphrase)
	return after, err
}

// ResetOwner gives this appliance a new passphrase, without the present one.
func (a *API) ResetOwner(ctx context.Context, req control.ResetOwner) (control.Owner, error) {
	before, err := a.ownerForAdministrator(ctx)
	if err != nil {
		return control.Owner{}, err
	}
	grant, err := a.ownersGrant(ctx, req.ReceiveInto, req.QuotaBytes)
	if err != nil {
		return control.Owner{}, err
	}
	generated, err := a.Owner.Reset(ctx, grant)
	if err != nil {
		return control.Owner{}, err
	}
	return a.ownerAfter(ctx, before, generated)
}

// ReleaseOwner makes this appliance refuse its owner's key.
func (a *API) ReleaseOwner(ctx context.Context, _ control.None) (control.Owner, error) {
	before, err := a.ownerForAdministrator(ctx)
	if err != nil {
		return control.Owner{}, err
	}
	if err := a.Owner.Release(ctx); err != nil {
		return control.Owner{}, err
	}
	return a.ownerAfter(ctx, before, "")
}

// ownerForAdministrator returns the ownership that a request is about to change. It refuses a page that another appliance shows.
func (a *API) ownerForAdministrator(ctx context.Context) (control.Owner, error) {
	if owner.CallerOf(ctx) != "" {
		return control.Owner{}, problem.Fail(problem.CodeLocalOnly, "appliance", a.Name())
	}
	return a.OwnerStatus(ctx, control.None{})
}

func (a *API) ownerAfter(ctx context.Context, before control.Owner, generated string) (control.Owner, error) {
	after, err := a.OwnerStatus(ctx, control.None{})
	if err != nil {
		return control.Owner{}, err
	}
	after.Passphrase = generated
	after.Unchanged = after.Key == before.Key && after.ReceiveInto == before.ReceiveInto && slices.Equal(after.Others, before.Others)
	return after, nil
}

// ownersGrant returns the grant for the owner's other appliances: in the named pool, the one chosen before, or the only one.
// An appliance without pools grants nothing.
func (a *API) ownersGrant(ctx context.Context, pool string, quota int64) (state.Grant, error) {
	if pool != "" {
		return a.pairingGrant(ctx, pool, quota)
	}
	stored, err := a.Owner.Stored()
	if err != nil || stored.Record.Exists() {
		return stored.Grant, err
	}
	var names []string
	for _, v := range a.Engine.Pools.List() {
		if v.Usable(true) {
			names = append(names, v.Name)
		}
	}
	switch len(names) {
	case 0:
		return state.Grant{}, nil
	case 1:
		return a.pairingGrant(ctx, names[0], quota)
	}
	return state.Grant{}, problem.Usage("%s has several pools. Choose the one that receives the copies of your other appliances.", a.Name()).
		Fact("pools: %s", strings.Join(names, ", ")).Hint(hint.Again("--receive-into", names[0]))
}

// ChangePassphrase replaces the passphrase on all of the owner's appliances. ctx must have the present key.
func (a *API) ChangePassphrase(ctx context.Context, _ control.None, send func(control.PassphraseChange) error) error {
	key := owner.KeyOf(ctx)
	if key == nil {
		return problem.Fail(problem.CodePassphraseNeeded)
	}
	var change control.PassphraseChange
	replies, err := a.Owner.ChangePassphrase(ctx, key, func(passphrase string) error {
		change.Passphrase = passphrase
		return send(change)
	})
	if err != nil {
		return err
	}
	change.Done = true
	for _, reply := range replies {
		change.Others = append(change.Others, partOf(reply.Peer, control.None{}, reply.Err))
	}
	return send(change)
}

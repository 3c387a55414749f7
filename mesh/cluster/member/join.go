package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// UnconfirmedError reports that this appliance stored its membership but the inviter did not
// confirm it. Joining again with the same invite completes the join.
type UnconfirmedError struct {
	Inviter string
	Err     error
}

func (e *UnconfirmedError) Error() string {
	return "not confirmed by " + e.Inviter + ": " + e.Err.Error()
}

func (e *UnconfirmedError) Unwrap() error { return e.Err }

// Join joins the mesh of the inviter at addr and gives the inviter grant; a grant without a pool
// gives no access. Errors include those of [stream.Endpoint.Join] and *UnconfirmedError.
func (r *Registry) Join(
	ctx context.Context, net *stream.Endpoint, inv certs.Invite, addr string, grant state.Grant,
) (wire.JoinAnswer, error) {
	now, me := r.Snapshot(), r.cfg.Describe()
	hello := wire.JoinHello{Name: me.Name, Version: me.Version, Mesh: [32]byte(now.Mesh), Members: len(now.Members)}
	answer, confirm, err := net.Join(ctx, addr, inv, hello)
	if err != nil {
		return answer, err
	}
	consent, err := r.enter(answer, addr, grant)
	if err != nil {
		return answer, fmt.Errorf("join the mesh of %s: %w", answer.Name, err)
	}
	if err := confirm(ctx, consent[:]); err != nil {
		return answer, &UnconfirmedError{Inviter: answer.Name, Err: err}
	}
	event.MeshJoined(answer.Name, answer.Peer.Short(), addr).Publish(r.cfg.Log)
	return answer, r.Describe()
}

// enter stores the membership records from the inviter. It returns the consent signature that the
// other members need to accept this appliance.
func (r *Registry) enter(answer wire.JoinAnswer, addr string, grant state.Grant) (consent [64]byte, err error) {
	admission, err := certs.ParseAdmission(answer.Admission)
	if err != nil {
		return consent, err
	}
	if admission.Issuer() != answer.Peer {
		return consent, fmt.Errorf("the admission is signed by %s", admission.Issuer().Short())
	}
	if consent, err = r.cfg.Identity.Consent(admission); err != nil {
		return consent, err
	}
	record, err := admission.With(consent)
	if err != nil {
		return consent, err
	}
	rulings := certs.Rulings{}
	for _, h := range answer.Held {
		rulings[h] = certs.Held
	}
	for _, h := range answer.Vouched {
		rulings[h] = certs.Vouched
	}
	return consent, r.change(r.me, func(tx *state.Tx, next *Snapshot) error {
		inviter := state.Peer{ID: answer.Peer, Name: answer.Name, Version: answer.Version}
		if answer.Via.IsZero() {
			inviter.LastAddress = addr
		}
		if err := r.remember(tx, inviter, grant); err != nil {
			return err
		}
		if !answer.Replaces.IsZero() {
			if err := tx.ChangeAppliance(func(me *state.Appliance) { me.Predecessor = answer.Replaces }); err != nil {
				return err
			}
		}
		if err := next.replace(r.me, append(answer.Records, record.Bytes()), rulings); err != nil {
			return err
		}
		return rememberGateway(tx, next, answer.Via, addr)
	})
}

// rememberGateway stores the address of a member that carried the pairing, which may announce only a private one.
func rememberGateway(tx *state.Tx, mesh *Snapshot, id certs.ID, addr string) error {
	gateway, isMember := mesh.Members[id]
	if !isMember {
		return nil
	}
	known, _, err := tx.Peer(id)
	if err != nil {
		return err
	}
	known.ID = id
	known.Name = gateway.Name
	known.LastAddress = addr
	return tx.PutPeer(known)
}

// replace replaces the records in s with those of a newly joined mesh. An appliance may switch
// meshes only if it is the sole member of its current one.
func (s *Snapshot) replace(me certs.ID, raw [][]byte, rulings certs.Rulings) error {
	joined := &Snapshot{records: certs.NewRecordSet(certs.MeshID{}), rulings: rulings}
	if _, err := joined.records.AddBytes(raw...); err != nil {
		return err
	}
	joined.compute()
	switch {
	case !joined.Has(me):
		return errors.New("the records do not make this appliance a member")
	case joined.Mesh == s.Mesh: // retry of an unconfirmed join
		_, err := s.records.AddBytes(raw...)
		return err
	case len(s.Members) > 1:
		return errors.New("this appliance is in another mesh")
	}
	*s = *joined
	return nil
}

// remember trusts a paired appliance and stores its address and grant. Pairing again
// keeps the settings and limits that the pairing does not name.
func (r *Registry) remember(tx *state.Tx, peer state.Peer, grant state.Grant) error {
	known, _, err := tx.Peer(peer.ID)
	if err != nil {
		return err
	}
	now := wallclock.Read(r.cfg.Now)
	peer.Paired, peer.LastSeen = now, now
	peer.Trust = state.TrustGiven
	peer.Lanes = known.Lanes
	peer.SetLimit(known.Limit())
	peer.Draining = known.Draining
	for _, address := range known.SetByHand {
		if !slices.Contains(peer.SetByHand, address) {
			peer.SetByHand = append(peer.SetByHand, address)
		}
	}
	if err := tx.PutPeer(peer); err != nil || grant.Pool.IsZero() {
		return err
	}
	stored, _, err := tx.GrantFor(peer.ID, grant.Pool)
	if err != nil {
		return err
	}
	stored = stored.For(peer.ID)
	stored.Pool, stored.PoolName, stored.Given = grant.Pool, grant.PoolName, now
	stored.QuotaBytes = cmp.Or(grant.QuotaBytes, stored.QuotaBytes)
	return tx.PutGrant(stored)
}

package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/internal/event"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// UnconfirmedError says that this appliance is a member by what it has stored, and that
// the mesh does not know yet. Joining again with the same invite settles it.
type UnconfirmedError struct {
	Inviter string
	Err     error
}

func (e *UnconfirmedError) Error() string {
	return "not confirmed by " + e.Inviter + ": " + e.Err.Error()
}

func (e *UnconfirmedError) Unwrap() error { return e.Err }

// Join takes this appliance into the mesh of the appliance at addr, which made the
// invite. The grant says what that may do here; without a pool it is none. The error is
// that of [stream.Endpoint.Join], or an *UnconfirmedError.
func (r *Registry) Join(ctx context.Context, net *stream.Endpoint, inv certs.Invite, addr string, grant state.Grant) (wire.JoinAnswer, error) {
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

// enter makes this appliance a member by what the inviter gave, for good, and returns
// the consent that makes it one for the others.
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
		inviter := state.Peer{ID: answer.Peer, Name: answer.Name, Version: answer.Version, LastAddress: addr}
		if err := remember(tx, inviter, grant); err != nil {
			return err
		}
		return next.replace(r.me, append(answer.Records, record.Bytes()), rulings)
	})
}

// replace puts the records of a mesh that this appliance joined in place of its own.
// Only one that is alone in its mesh may leave that.
func (s *Snapshot) replace(me certs.ID, raw [][]byte, rulings certs.Rulings) error {
	joined := &Snapshot{records: certs.NewRecordSet(certs.MeshID{}), rulings: rulings}
	if _, err := joined.records.AddBytes(raw...); err != nil {
		return err
	}
	joined.compute()
	switch {
	case !joined.Has(me):
		return errors.New("the records do not make this appliance a member")
	case joined.Mesh == s.Mesh: // again, as the first time was not confirmed
		_, err := s.records.AddBytes(raw...)
		return err
	case len(s.Members) > 1:
		return errors.New("this appliance is in another mesh")
	}
	*s = *joined
	return nil
}

// remember stores the address and grant of a paired appliance. Pairing again
// keeps the settings and limits that the pairing does not name.
func remember(tx *state.Tx, peer state.Peer, grant state.Grant) error {
	known, _, err := tx.Peer(peer.ID)
	if err != nil {
		return err
	}
	now := time.Now().UTC()
	peer.Paired, peer.LastSeen = now, now
	peer.Lanes, peer.LimitBytes = known.Lanes, known.LimitBytes
	for _, address := range known.SetByHand {
		if !slices.Contains(peer.SetByHand, address) {
			peer.SetByHand = append(peer.SetByHand, address)
		}
	}
	if err := tx.PutPeer(peer); err != nil || grant.Pool.IsZero() {
		return err
	}
	previous, _, err := tx.Grant(peer.ID, grant.Pool)
	if err != nil {
		return err
	}
	grant.Peer, grant.Given = peer.ID, now
	grant.QuotaBytes = cmp.Or(grant.QuotaBytes, previous.QuotaBytes)
	grant.Shares, grant.MinKeep = previous.Shares, previous.MinKeep
	return tx.PutGrant(grant)
}

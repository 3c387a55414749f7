package member

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"strconv"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Redeem accepts or refuses a request to join with an invite. It implements stream.Handler.
func (r *Registry) Redeem(_ context.Context, q wire.JoinRequest) (answer wire.JoinAnswer, err error) {
	log := r.cfg.Log.With("peer", q.Peer.Short(), "address", q.Remote)
	var refusal *wire.Refusal
	err = r.cfg.Store.Update(func(tx *state.Tx) (err error) {
		answer, refusal, err = r.redeem(tx, q, r.cfg.Now())
		return err
	})
	switch {
	case err != nil:
		log.Error("cannot redeem invite", "err", err)
		return answer, &wire.Refusal{Code: wire.Internal, Text: "state not writable"}
	case refusal != nil:
		event.InviteRefused(refusal.Code).Publish(log)
		return answer, refusal
	}
	event.ApplianceAdmitted(q.Name).Publish(log)
	return answer, nil
}

// redeem binds an invite to the first key that proves knowledge of its secret. A retry with that
// key gets the same answer. Refusals are returned separately from errors so that the count of
// failed attempts is committed.
func (r *Registry) redeem(
	tx *state.Tx, q wire.JoinRequest, now time.Time,
) (none wire.JoinAnswer, refusal *wire.Refusal, err error) {
	inv, found, err := tx.Invite(q.InviteID)
	if err != nil {
		return none, nil, err
	}
	if refusal := refuseInvite(inv, found, q.Peer, now); refusal != nil {
		return none, refusal, nil
	}
	if !certs.Equal(inv.Key.Joiner(q.Exporter, q.Peer, r.me), q.Proof) {
		inv.TriesLeft--
		return none, &wire.Refusal{Code: wire.BadProof, Text: "the code does not match the invite"}, tx.PutInvite(inv)
	}
	if refusal := r.refuseJoiner(q); refusal != nil {
		return none, refusal, nil
	}
	if inv.UsedBy.IsZero() { // a retry changes nothing, so it cannot restore a revoked grant
		admission, err := r.cfg.Identity.Admit(r.Snapshot().Mesh, q.Key, q.Name, now)
		if err != nil {
			return none, nil, err
		}
		inv.UsedBy, inv.UsedAt, inv.UsedFrom, inv.Admission = q.Peer, now, q.Remote.Addr().String(), admission.Bytes()
		joiner := state.Peer{ID: q.Peer, Name: q.Name, Version: q.Version}
		if !q.OverTCP {
			joiner.LastAddress = q.Remote.String()
		}
		if err := errors.Join(tx.PutInvite(inv), r.remember(tx, joiner, inv.Grant)); err != nil {
			return none, nil, err
		}
	}
	answer, err := r.answer(tx, inv, q)
	return answer, nil, err
}

// refuseInvite returns a refusal if the invite is unknown, expired, revoked or used by another appliance.
func refuseInvite(inv state.Invite, found bool, by certs.ID, now time.Time) *wire.Refusal {
	switch {
	case !found:
		return &wire.Refusal{Code: wire.InviteUnknown, Text: "there is no such invite, or it has expired"}
	case !inv.UsedBy.IsZero() && inv.UsedBy != by:
		return &wire.Refusal{
			Code: wire.InviteUsed,
			Text: fmt.Sprintf("used by %s at %s from %s", inv.UsedBy.Short(), inv.UsedAt.UTC().Format(time.DateTime),
				inv.UsedFrom),
			Args: map[string]string{
				"by": inv.UsedBy.Short(), "at": inv.UsedAt.UTC().Format(time.DateTime), "place": inv.UsedFrom,
			},
		}
	case inv.Expired(now):
		return &wire.Refusal{
			Code: wire.InviteExpired, Text: "expired",
			Args: map[string]string{"ended": inv.Expires.UTC().Format(time.RFC3339)},
		}
	case inv.TriesLeft == 0:
		return &wire.Refusal{Code: wire.BadProof, Text: "this invite was revoked or had too many failed attempts"}
	}
	return nil
}

// refuseJoiner returns a refusal if the appliance cannot join even with a valid invite.
func (r *Registry) refuseJoiner(q wire.JoinRequest) *wire.Refusal {
	now := r.Snapshot()
	if err := certs.CheckName(q.Name); err != nil {
		return &wire.Refusal{Code: wire.NameTaken, Text: err.Error()}
	}
	if q.Members > 1 && certs.MeshID(q.Mesh) != now.Mesh {
		return &wire.Refusal{
			Code: wire.OtherMesh, Text: q.Name + " already belongs to another mesh",
			Args: map[string]string{"inviter": r.cfg.Describe().Name, "members": strconv.Itoa(q.Members)},
		}
	}
	if why, gone := r.Removed(q.Peer); gone {
		return &wire.Refusal{Code: wire.NotMember, Text: why}
	}
	for id, m := range now.Members {
		if m.Name == q.Name && id != q.Peer {
			return &wire.Refusal{Code: wire.NameTaken, Text: "the mesh already has an appliance called " + q.Name}
		}
	}
	return nil
}

// maxRulings limits the local overrides of each kind that are sent to a joiner.
const maxRulings = 256

// answer returns the records that the joiner needs to become a member. The joiner did not observe
// earlier removals, so it inherits this appliance's decisions about them.
func (r *Registry) answer(tx *state.Tx, inv state.Invite, q wire.JoinRequest) (wire.JoinAnswer, error) {
	now, me := r.Snapshot(), r.cfg.Describe()
	answer := wire.JoinAnswer{
		Name: me.Name, Version: me.Version, Time: r.cfg.Now(), Proof: inv.Key.Inviter(q.Exporter, r.me, q.Peer),
		Admission: inv.Admission, Records: bytesOf(now.records.All()), Replaces: inv.Replaces,
	}
	for about, ruling := range now.rulings {
		switch {
		case ruling == certs.Held && len(answer.Held) < maxRulings:
			answer.Held = append(answer.Held, about)
		case (ruling == certs.Vouched || ruling == certs.Approved) && len(answer.Vouched) < maxRulings:
			answer.Vouched = append(answer.Vouched, about)
		}
	}
	grants, err := tx.GrantsTo(q.Peer)
	for _, g := range grants {
		answer.Granted = append(answer.Granted, g.PoolName)
	}
	return answer, err
}

// Confirm completes a join after the joiner has stored the records and signed its admission. It is
// idempotent and implements stream.Handler.
func (r *Registry) Confirm(_ context.Context, joiner certs.ID, consent []byte) error {
	if len(consent) != ed25519.SignatureSize {
		return fmt.Errorf("consent of %s: %d bytes", joiner.Short(), len(consent))
	}
	used, err := state.Read(r.cfg.Store, (*state.Tx).Invites)
	for _, inv := range used {
		if inv.UsedBy != joiner {
			continue
		}
		admission, parseErr := certs.ParseAdmission(inv.Admission)
		record, signErr := admission.With([ed25519.SignatureSize]byte(consent))
		if parseErr == nil && signErr == nil {
			return r.add(record)
		}
	}
	return errors.Join(err, fmt.Errorf("consent of %s: no matching admission", joiner.Short()))
}

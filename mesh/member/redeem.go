package member

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"strconv"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/internal/event"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Redeem decides about an appliance that uses an invite. It implements stream.Handler.
func (r *Registry) Redeem(_ context.Context, q wire.JoinRequest) (answer wire.JoinAnswer, err error) {
	log := r.cfg.Log.With("peer", q.Peer.Short(), "address", q.Remote)
	var no *wire.Refusal
	err = r.cfg.Store.Update(func(tx *state.Tx) (err error) {
		answer, no, err = r.redeem(tx, q, r.cfg.Now())
		return err
	})
	switch {
	case err != nil:
		log.Error("invite not redeemed", "err", err)
		return answer, &wire.Refusal{Code: wire.Internal, Text: "state not writable"}
	case no != nil:
		event.InviteRefused(no.Code).Publish(log)
		return answer, no
	}
	event.ApplianceAdmitted(q.Name).Publish(log)
	return answer, nil
}

// redeem binds an invite to the key of the first who proves to know its secret. The
// same key may come again and gets the same answer. A refusal that costs a try is
// stored, too.
func (r *Registry) redeem(tx *state.Tx, q wire.JoinRequest, now time.Time) (none wire.JoinAnswer, no *wire.Refusal, err error) {
	inv, found, err := tx.Invite(q.InviteID)
	if err != nil {
		return none, nil, err
	}
	if no := refuseInvite(inv, found, q.Peer, now); no != nil {
		return none, no, nil
	}
	if !certs.Equal(inv.Key.Joiner(q.Exporter, q.Peer, r.me), q.Proof) {
		inv.TriesLeft--
		return none, &wire.Refusal{Code: wire.BadProof, Text: "the code is not the one of this invite"}, tx.PutInvite(inv)
	}
	if no := r.refuseJoiner(q); no != nil {
		return none, no, nil
	}
	if inv.UsedBy.IsZero() { // the second time nothing changes, not even a grant withdrawn since
		admission, err := r.cfg.Identity.Admit(r.Snapshot().Mesh, q.Key, q.Name, now)
		if err != nil {
			return none, nil, err
		}
		inv.UsedBy, inv.UsedAt, inv.UsedFrom, inv.Admission = q.Peer, now, q.Remote.Addr().String(), admission.Bytes()
		joiner := state.Peer{ID: q.Peer, Name: q.Name, Version: q.Version, LastAddress: q.Remote.String()}
		if err := errors.Join(tx.PutInvite(inv), remember(tx, joiner, inv.Grant)); err != nil {
			return none, nil, err
		}
	}
	answer, err := r.answer(tx, inv, q)
	return answer, nil, err
}

// refuseInvite refuses what may not be used any more, or not by this appliance.
func refuseInvite(inv state.Invite, found bool, by certs.ID, now time.Time) *wire.Refusal {
	switch {
	case !found:
		return &wire.Refusal{Code: wire.InviteUnknown, Text: "there is no such invite, or it has expired"}
	case !inv.UsedBy.IsZero() && inv.UsedBy != by:
		return &wire.Refusal{
			Code: wire.InviteUsed, Text: fmt.Sprintf("used by %s at %s from %s", inv.UsedBy.Short(), inv.UsedAt.UTC().Format(time.DateTime), inv.UsedFrom),
			Args: map[string]string{"by": inv.UsedBy.Short(), "at": inv.UsedAt.UTC().Format(time.DateTime), "place": inv.UsedFrom},
		}
	case inv.Expired(now):
		return &wire.Refusal{Code: wire.InviteExpired, Text: "expired", Args: map[string]string{"ended": inv.Expires.UTC().Format(time.RFC3339)}}
	case inv.TriesLeft == 0:
		return &wire.Refusal{Code: wire.BadProof, Text: "this invite was revoked, or guessed at too often"}
	}
	return nil
}

// refuseJoiner refuses an appliance that cannot be a member, whatever it proves.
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

// rulingsMost is how many rulings of each kind a joiner is told.
const rulingsMost = 256

// answer gives the joiner all that it needs to be a member, once it consents. It has
// not seen the removals of the past come: what was ruled on them here counts there.
func (r *Registry) answer(tx *state.Tx, inv state.Invite, q wire.JoinRequest) (wire.JoinAnswer, error) {
	now, me := r.Snapshot(), r.cfg.Describe()
	answer := wire.JoinAnswer{
		Name: me.Name, Version: me.Version, Time: r.cfg.Now(), Proof: inv.Key.Inviter(q.Exporter, r.me, q.Peer),
		Admission: inv.Admission, Records: bytesOf(now.records.All()),
	}
	for about, ruling := range now.rulings {
		switch {
		case ruling == certs.Held && len(answer.Held) < rulingsMost:
			answer.Held = append(answer.Held, about)
		case (ruling == certs.Vouched || ruling == certs.Approved) && len(answer.Vouched) < rulingsMost:
			answer.Vouched = append(answer.Vouched, about)
		}
	}
	grants, err := tx.GrantsTo(q.Peer)
	for _, g := range grants {
		answer.Granted = append(answer.Granted, g.PoolName)
	}
	return answer, err
}

// Confirm makes the joiner a member: it has stored the records, and signed its
// admission. It implements stream.Handler, and may come again.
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
	return errors.Join(err, fmt.Errorf("consent of %s: it is for no admission of this appliance", joiner.Short()))
}

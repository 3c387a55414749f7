package state

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
)

// Releases eca60df to 1.3.0 all wrote schema 2. Each converted some values at every start, and could run on the store of
// a later one. The steps in this file and in schema2_*.go therefore decide entry by entry.

// applianceV2 has the open alerts of releases before 1.0.0.
type applianceV2 struct {
	Appliance
	Alerts []Alert `cbor:"11,keyasint,omitzero"`
}

// readable returns the values of a list that decode.
func readable[T any](s *Store, read func(*Tx) ([]T, error)) ([]T, error) {
	values, err := Read(s, read)
	if errors.As(err, new(*CorruptError)) {
		s.log.Error("state entry not migrated", "err", err)
		return values, nil
	}
	return values, err
}

// predates100 reports whether something happened before release 1.0.0 first ran on the store. That release changed the
// meaning of grants and policies, but neither the schema nor those values. Its only trace is the start of its clock watch.
func predates100(me Appliance, happened time.Time) bool {
	return me.ClockSteadySince.IsZero() || happened.Before(me.ClockSteadySince)
}

// scopeGrants decides for each list of shares whether it includes nested subvolumes, as lists do since 1.0.0. An older
// list stays exact, and gains only the nested subvolumes that already have a replica.
func scopeGrants(s *Store) error {
	me, err := Read(s, (*Tx).Appliance)
	if err != nil {
		return err
	}
	grants, err := readable(s, (*Tx).Grants)
	if err != nil {
		return err
	}
	replicas, err := readable(s, (*Tx).Replicas)
	if err != nil {
		return err
	}
	for _, g := range grants {
		if len(g.Shares) == 0 || g.Scope != ScopeUnrecorded {
			continue
		}
		g.Scope = ScopeNested
		if predates100(me, g.Given) && !g.IsForAll() { // no older release has grants for all members
			g = madeExact(g, replicas)
		}
		if err := s.rewrite(func(tx *Tx) error { return tx.PutGrant(g) }); err != nil {
			return err
		}
	}
	return nil
}

// madeExact returns g limited to the names in its list, which gains the existing replicas inside them.
func madeExact(g Grant, replicas []Replica) Grant {
	nested := model.AllowedShares{Names: slices.Clone(g.Shares)}
	for _, r := range replicas {
		isCovered := r.Source == g.Peer && r.Pool == g.Pool && nested.Allows(r.Share)
		if isCovered && !slices.Contains(g.Shares, r.Share) {
			g.Shares = append(g.Shares, r.Share)
		}
	}
	g.Scope = ScopeExact
	return g
}

// markMembersBeforeTrust sets Peer.PredatesTrust if the store is from before 1.0.0, when a policy without targets used any
// member that granted a pool.
func markMembersBeforeTrust(s *Store) error {
	me, err := Read(s, (*Tx).Appliance)
	if err != nil {
		return err
	}
	policies, err := readable(s, (*Tx).Policies)
	if err != nil {
		return err
	}
	peers, err := readable(s, (*Tx).Peers)
	if err != nil {
		return err
	}
	choosesTargets := slices.ContainsFunc(policies, func(p Policy) bool { return len(p.Targets) == 0 })
	hasDecided := slices.ContainsFunc(peers, func(p Peer) bool { return p.Trust != TrustUndecided })
	knowsTrust := hasDecided || !me.ClockSeen.IsZero() // see predates100
	if !choosesTargets || knowsTrust {
		return nil
	}
	others, err := otherMembers(s, me.ID)
	if err != nil {
		return err
	}
	return s.rewrite(func(tx *Tx) error {
		for _, id := range others {
			peer, _, err := tx.Peer(id)
			if err != nil {
				return err
			}
			peer.ID = id
			peer.PredatesTrust = true
			if err := tx.PutPeer(peer); err != nil {
				return err
			}
		}
		return nil
	})
}

func otherMembers(s *Store, me certs.ID) (others []certs.ID, _ error) {
	records, err := readable(s, (*Tx).Records)
	if err != nil {
		return nil, err
	}
	stored, err := Read(s, (*Tx).Rulings)
	if err != nil {
		return nil, err
	}
	var raw [][]byte
	for _, r := range records {
		raw = append(raw, r.Raw)
	}
	set := certs.NewRecordSet(certs.MeshID{})
	_, _ = set.AddBytes(raw...) // the daemon skips and reports the same records
	rulings := certs.Rulings{}
	for _, r := range stored {
		rulings[r.About] = r.Ruling
	}
	for id := range certs.Fold(set, rulings).Members {
		if id != me {
			others = append(others, id)
		}
	}
	return others, nil
}

// convertAlerts moves the open alerts out of the appliance record. They recorded neither their level nor their channels.
func convertAlerts(s *Store) error {
	safeTexts := map[string]string{"alert.failed": "alerts cannot be delivered."} // the stored one may quote a password
	return s.rewrite(func(tx *Tx) error {
		old, _, err := get[applianceV2](tx, keyOf(kindAppliance))
		if err != nil || len(old.Alerts) == 0 {
			return err
		}
		now := time.Now().UTC()
		for _, a := range old.Alerts {
			err := tx.PutAlertDelivery(AlertDelivery{
				Code: a.Code, Subject: a.Subject, Level: "degraded", Text: cmp.Or(safeTexts[a.Code], a.Text), Raised: now,
				Told: []string{AllChannels},
			})
			if err != nil {
				return err
			}
		}
		return tx.PutAppliance(old.Appliance)
	})
}

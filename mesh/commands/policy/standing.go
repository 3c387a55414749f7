package policy

import (
	"context"

	"btrmesh/certs"
	"btrmesh/state"
)

// Standing is what the owner has decided about another member as a holder.
type Standing struct {
	Trust    state.Trust // including implied trust
	Draining bool
	// NamedByRecovery means that it is not trusted, and that tasks and policies name it only on the word of a holder.
	NamedByRecovery bool
	Waiting         []string // the recovered tasks that resume once it is trusted
}

// Standings returns the standing of each other member. It does not wait for a change in progress.
func (svc *Service) Standings() (map[certs.ID]Standing, error) {
	r, err := state.Read(svc.Store, readRecords)
	if err != nil {
		return nil, err
	}
	standings := map[certs.ID]Standing{}
	for id, trust := range svc.trust(r) {
		peer := r.peer(id)
		standings[id] = Standing{Trust: trust, Draining: peer.Draining, NamedByRecovery: peer.NamedByRecovery && trust != state.TrustGiven}
	}
	for _, t := range r.tasks {
		if standing, isMember := standings[t.Target]; isMember && t.ResumeOnTrust {
			standing.Waiting = append(standing.Waiting, t.Name)
			standings[t.Target] = standing
		}
	}
	return standings, nil
}

// Trusts reports whether another member is trusted.
func (svc *Service) Trusts(member certs.ID) (bool, error) {
	standings, err := svc.Standings()
	if err != nil {
		return false, err
	}
	return standings[member].Trust == state.TrustGiven, nil
}

// MarkNamedByRecovery keeps the tasks and policies that name an appliance from implying trust in it.
func (svc *Service) MarkNamedByRecovery(ctx context.Context, holder certs.ID) error {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return err
	}
	defer done()
	return svc.changePeer(&r, holder, false, func(p *state.Peer) { p.NamedByRecovery = true })
}

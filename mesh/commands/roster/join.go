package roster

import (
	"context"
	"time"

	"btrmesh/certs"
	"btrmesh/state"
)

// Joined is the result of Join.
type Joined struct {
	Inviter     state.Peer
	ClockOffset time.Duration // of the inviter
	Via         certs.ID      // the gateway that carried the pairing; zero if it was direct
	Granted     []string      // the inviter's pools that this appliance may write into
}

// Join redeems an invite at the given address and gives the inviter the grant, if there is one.
func (svc *Service) Join(ctx context.Context, inv certs.Invite, address string, grant state.Grant) (Joined, error) {
	asked := svc.Now()
	answer, err := svc.Members.Join(ctx, svc.Net, inv, address, grant)
	if err != nil {
		return Joined{}, err
	}
	svc.Peers.Gossip.Wake() // gossip may be backing off after an unconfirmed attempt
	answered := asked.Add(svc.Now().Sub(asked) / 2)
	if !answer.Via.IsZero() {
		svc.awaitConnection(ctx, answer.Peer)
	}
	inviter := state.Peer{ID: answer.Peer, Name: answer.Name}
	return Joined{Inviter: inviter, ClockOffset: answer.Time.Sub(answered), Via: answer.Via, Granted: answer.Granted}, nil
}

// awaitConnection gives a connection through a gateway the seconds that it needs, so that the next command finds the inviter.
func (svc *Service) awaitConnection(ctx context.Context, inviter certs.ID) {
	const patience = 15 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if _, err := svc.Net.Ping(ctx, inviter); err != nil { // the pairing stands, and status reports the connection
		svc.Log.Info("no connection to the inviter yet", "peer", inviter.Short(), "err", err)
	}
}

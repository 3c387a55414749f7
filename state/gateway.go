package state

import (
	"crypto/sha256"
	"time"

	"btrmesh/certs"
)

// GatewaysVersion is the format of the Gateways values that this release writes.
const GatewaysVersion = 1

// Gateways holds the settings of this appliance as a gateway, and the gateways outside its mesh that it uses. Like an
// AlertChannel, it is stored under the appliance's kind and shares no field number with Appliance.
type Gateways struct {
	Version    uint32          `cbor:"200,keyasint,omitzero"`
	On         bool            `cbor:"201,keyasint,omitzero"`
	LimitBytes int64           `cbor:"202,keyasint,omitzero"` // per second; 0: unlimited
	Clients    []GatewayClient `cbor:"203,keyasint,omitzero"`
	Used       []UsedGateway   `cbor:"204,keyasint,omitzero"`
}

// GatewayClient is a non-member that this gateway has invited.
type GatewayClient struct {
	Name   string   `cbor:"1,keyasint,omitzero"` // given by the gateway's operator
	ID     certs.ID `cbor:"2,keyasint,omitzero"` // zero until it has used its ticket
	Ticket Ticket   `cbor:"3,keyasint,omitzero"`
}

// UsedGateway is a gateway that has admitted this appliance.
type UsedGateway struct {
	ID      certs.ID `cbor:"1,keyasint,omitzero"`
	Address string   `cbor:"2,keyasint,omitzero"` // host:port
}

// gatewaysPart follows kindAppliance in the key of the Gateways value.
const gatewaysPart = 0x11

// Gateways returns the stored settings, or the zero value.
func (tx *Tx) Gateways() (Gateways, error) {
	found, err := list[Gateways](tx, []byte{kindAppliance, gatewaysPart})
	if len(found) == 0 {
		return Gateways{}, err
	}
	return found[0], err
}

// PutGateways stores the settings.
func (tx *Tx) PutGateways(g Gateways) error {
	g.Version = GatewaysVersion
	return tx.put(g, kindAppliance, []byte{gatewaysPart})
}

// Ticket is what the inviter keeps of the code for a gateway or a hosted vault. It does not reveal the code.
type Ticket struct {
	Hash    [32]byte  `cbor:"1,keyasint,omitzero"` // see NewTicket
	Caller  certs.ID  `cbor:"2,keyasint,omitzero"` // see certs.ProofKey.Caller
	Expires time.Time `cbor:"3,keyasint,omitzero"`
}

// NewTicket returns the ticket for an invite.
func NewTicket(key certs.ProofKey, expires time.Time) (Ticket, error) {
	caller, err := key.Caller()
	if err != nil {
		return Ticket{}, err
	}
	return Ticket{Hash: sha256.Sum256(key[:]), Caller: caller.ID(), Expires: expires}, nil
}

// Matches reports whether key belongs to the ticket, even if that has expired.
func (t Ticket) Matches(key certs.ProofKey) bool { return certs.Equal(t.Hash, sha256.Sum256(key[:])) }

// IsOpen reports whether the ticket has not expired.
func (t Ticket) IsOpen(now time.Time) bool { return now.Before(t.Expires) }

package control

import "time"

// Gateways describes this appliance as a gateway, and the gateways that it uses.
type Gateways struct {
	On                  bool            `json:"on"`
	LimitBytesPerSecond *int64          `json:"limit_bytes_per_second,omitempty"` // nil: unlimited
	Port                int64           `json:"port"`                             // TCP and UDP
	Clients             []GatewayClient `json:"clients"`
	Used                []UsedGateway   `json:"used"`
}

// GatewayState is the state of a registration at a gateway.
type GatewayState string

// The states of a registration.
const (
	GatewayConnected    GatewayState = "connected"
	GatewayDisconnected GatewayState = "disconnected"
	GatewayInvited      GatewayState = "invited" // the code has not been used
)

// GatewayClient is an appliance that may register at this gateway.
type GatewayClient struct {
	Name         string       `json:"name"`
	ID           string       `json:"id,omitempty"`
	IsMember     bool         `json:"is_member"`
	State        GatewayState `json:"state"`
	Address      string       `json:"address,omitempty"`
	Connections  int64        `json:"connections"`         // to it, carried now
	CarriedBytes int64        `json:"carried_bytes"`       // in those connections, since the daemon started
	ExpiresAt    time.Time    `json:"expires_at,omitzero"` // of an unused code
}

// UsedGateway is a gateway at which this appliance registers.
type UsedGateway struct {
	Name     string       `json:"name"` // its address, unless it is a member
	ID       string       `json:"id"`
	IsMember bool         `json:"is_member"`
	Address  string       `json:"address,omitempty"` // with the port when it is not the default
	State    GatewayState `json:"state"`
	Since    time.Time    `json:"since"`
	Problem  string       `json:"problem,omitempty"`
}

// SwitchGateway turns this appliance's gateway on or off.
type SwitchGateway struct {
	On                  bool   `json:"on"`
	LimitBytesPerSecond *int64 `json:"limit_bytes_per_second,omitempty"` // nil keeps the limit, and 0 removes it
	Dry
}

// InviteToGateway creates a code with which one appliance outside the mesh can use this gateway.
type InviteToGateway struct {
	Name       string `json:"name,omitempty"` // by which the gateway lists it
	TTLSeconds int64  `json:"ttl_seconds,omitempty"`
	Dry
}

// GatewayInvite is the only place where the code appears.
type GatewayInvite struct {
	Name      string    `json:"name"`
	Code      string    `json:"code,omitempty"`
	Address   string    `json:"address,omitempty"` // for --at, as far as the gateway knows it
	ExpiresAt time.Time `json:"expires_at"`
	Plan      *Plan     `json:"plan,omitempty"`
}

// RevokeGatewayClient ends the admission or the invite of a client.
type RevokeGatewayClient struct {
	Client string `json:"client"` // its name or ID
	Dry
}

// UseGateway registers this appliance with a gateway outside its mesh.
type UseGateway struct {
	Code    string `json:"code"`
	Address string `json:"address"`
	Dry
}

// LeaveGateway stops using a gateway outside the mesh.
type LeaveGateway struct {
	Gateway string `json:"gateway"` // its address or ID
	Dry
}

// GatewayChange is the response to a change of the gateway settings.
type GatewayChange struct {
	Subject  string   `json:"subject,omitempty"` // the name of the client or the gateway concerned
	Gateways Gateways `json:"gateways"`
	Plan     *Plan    `json:"plan,omitempty"`
}

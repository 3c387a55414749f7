package control

import "time"

// The states of an invite.
const (
	OpenInvite    = "open"
	UsedInvite    = "used"
	ExpiredInvite = "expired"
	RevokedInvite = "revoked"
)

// Invite is an invitation to join the mesh. Code is set only in the response that creates it.
type Invite struct {
	Number      uint64    `json:"invite"`
	Appliance   string    `json:"appliance"`    // the inviter
	ApplianceID string    `json:"appliance_id"` // its ID, in full
	Code        string    `json:"code,omitempty"`
	Address     string    `json:"address,omitempty"` // for --at, with the port when it is not the default
	Gateway     string    `json:"gateway,omitempty"` // for --at, from another network
	CreatedAt   time.Time `json:"created_at"`
	ExpiresAt   time.Time `json:"expires_at"`
	ReceiveInto string    `json:"receive_into,omitempty"` // pool the joiner may write into
	QuotaBytes  *int64    `json:"quota_bytes,omitempty"`
	State       string    `json:"state"`
	UsedBy      *Joiner   `json:"used_by,omitempty"`

	Mine       bool   `json:"mine,omitempty"`       // the joiner shall get the same owner; set only with Code
	Passphrase string `json:"passphrase,omitempty"` // set only if this request has generated it
}

// Joiner is the appliance that used an invite.
type Joiner struct {
	Name    string    `json:"name"`
	ID      string    `json:"id"`
	Address string    `json:"address,omitempty"`
	At      time.Time `json:"at,omitzero"`
}

// CreateInvite asks for an invite. TTLSeconds 0 means 15 minutes; ReceiveInto
// grants the joiner that pool here.
type CreateInvite struct {
	ReceiveInto string `json:"receive_into,omitempty"`
	QuotaBytes  int64  `json:"quota_bytes,omitempty"`
	TTLSeconds  int64  `json:"ttl_seconds,omitempty"`
	Replaces    string `json:"replaces,omitempty"` // a removed appliance, whose replicas and grants the joiner gets

	// Mine first claims this appliance like ClaimOwner, unless it has an owner. That may need Passphrase.
	Mine       bool   `json:"mine,omitempty"`
	Passphrase string `json:"passphrase,omitempty"`
}

// InviteRequest names one invite.
type InviteRequest struct {
	Number uint64 `json:"-" query:"invite"`
}

// JoinMesh asks to join the mesh of the appliance at Address (HOST or
// HOST:PORT) with an invite's code. The code is a secret: it is never logged.
type JoinMesh struct {
	Code        string `json:"code"`
	Address     string `json:"address"`
	ReceiveInto string `json:"receive_into,omitempty"`
	QuotaBytes  int64  `json:"quota_bytes,omitempty"`

	// Mine then claims this appliance for the owner who has Passphrase.
	Mine       bool   `json:"mine,omitempty"`
	Passphrase string `json:"passphrase,omitempty"`
}

// Joined is the response to JoinMesh.
type Joined struct {
	Inviter            string   `json:"inviter"`
	InviterID          string   `json:"inviter_id"`
	Address            string   `json:"address"` // with the port
	ClockOffsetSeconds *float64 `json:"clock_offset_seconds,omitempty"`
	Self               string   `json:"self"`
	Appliances         []string `json:"appliances"`                 // all members, this one included
	MayWriteInto       string   `json:"may_write_into,omitempty"`   // pool of the inviter granted to this one
	MayReceiveInto     string   `json:"may_receive_into,omitempty"` // pool here granted to the inviter
	Pools              []string `json:"pools,omitempty"`            // pools here

	ThroughGateway bool `json:"through_gateway,omitempty"` // Address is that of a gateway

	Owner *Owner `json:"owner,omitempty"` // set by JoinMesh.Mine
}

// Mesh membership of a discovered appliance.
const (
	ThisMesh    = "this"
	AnotherMesh = "other"
	NoMesh      = "none"
)

// Discovered is an appliance that announces itself on the local network. Its fields are not authenticated.
type Discovered struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Address string `json:"address"` // without the port when it is the default one
	Mesh    string `json:"mesh"`    // ThisMesh, AnotherMesh or NoMesh
}

// DiscoverRequest listens for announcements for TimeoutSeconds. The default is 3 and the maximum is 30.
type DiscoverRequest struct {
	TimeoutSeconds int64 `query:"timeout_seconds"`
}

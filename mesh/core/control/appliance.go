package control

import (
	"time"

	"btrmesh/internal/bandwidth"
	"btrmesh/internal/hint"
)

// The states of an appliance.
const (
	Online  = "online"
	Offline = "offline"
	Removed = "removed"

	Unreachable = "unreachable" // it answers other members, but this appliance cannot connect to it
)

// Transports of the connection to an appliance. TCP is the fallback when UDP is blocked.
const (
	UDP = "udp"
	TCP = "tcp"
)

// Paths of the connection to an appliance.
const (
	PathDirect  = "direct"
	PathGateway = "gateway"
)

// Appliance describes a mesh member as this appliance sees it. Only appliance.show fills the fields after
// Removal.
type Appliance struct {
	Name               string    `json:"name"`
	ID                 string    `json:"id"`
	Self               bool      `json:"self,omitempty"`
	State              string    `json:"state"`
	Away               bool      `json:"away,omitempty"`      // only in a status: it is offline, and its tasks still allow that
	Address            string    `json:"address,omitempty"`   // without the port when it is the default one
	Transport          string    `json:"transport,omitempty"` // UDP or TCP, while it is online
	Path               string    `json:"path,omitempty"`      // PathDirect or PathGateway, while it is online
	Via                string    `json:"via,omitempty"`       // the name of that gateway
	RTTSeconds         *float64  `json:"rtt_seconds,omitempty"`
	Version            string    `json:"version,omitempty"`
	Protocol           int64     `json:"protocol,omitempty"` // newest supported version
	LastSeenAt         time.Time `json:"last_seen_at,omitzero"`
	ClockOffsetSeconds *float64  `json:"clock_offset_seconds,omitempty"` // its clock minus ours
	PairedAt           time.Time `json:"paired_at,omitzero"`
	Sends              int64     `json:"sends"`                     // its tasks that target us; if Self, all local tasks
	Receives           int64     `json:"receives"`                  // its replicas of our shares; if Self, all local replicas
	Removal            *Removal  `json:"removal,omitempty"`         // nil unless it was removed
	Site               string    `json:"site,omitempty"`            // as it last reported
	WebURL             string    `json:"web_url,omitempty"`         // of its web UI, ending in a slash; empty if none works from here
	Draining           bool      `json:"draining,omitempty"`        // this appliance moves its copies away from it
	Trusted            bool      `json:"trusted,omitempty"`         // the policies of this appliance may choose it
	TrustWithdrawn     bool      `json:"trust_withdrawn,omitempty"` // by the owner, so it cannot be the successor in a drain

	ServiceOn  *bool     `json:"service_on,omitempty"`
	Addresses  []Address `json:"addresses,omitempty"`   // where it may be reached, best first
	AdmittedBy string    `json:"admitted_by,omitempty"` // empty: it founded the mesh
	Admitted   []string  `json:"admitted,omitempty"`    // members that it admitted
	MayWrite   []PoolUse `json:"may_write,omitempty"`   // local pools granted to it; empty if Self
	MayReceive []PoolUse `json:"may_receive,omitempty"` // its pools that are granted to us

	AddTasks            hint.List       `json:"add_tasks,omitempty"`              // commands that recreate its tasks to us on a replacement
	Lanes               string          `json:"lanes,omitempty"`                  // auto, quic or tcp; empty if Self
	LimitBytesPerSecond *int64          `json:"limit_bytes_per_second,omitempty"` // total for all runs to it; nil: unlimited
	LimitHours          bandwidth.Hours `json:"limit_hours,omitzero"`             // when the limit applies
}

// PoolUse is a grant as seen from the appliance that got it.
type PoolUse struct {
	Pool       string `json:"pool"`
	QuotaBytes *int64 `json:"quota_bytes,omitempty"` // nil: no limit
}

// AppliancesRequest lists the members. All includes removed ones.
type AppliancesRequest struct {
	All bool `query:"all"`
}

// ApplianceRequest selects an appliance by name, unique prefix or ID. A removed one requires its full name or
// ID.
type ApplianceRequest struct {
	Appliance string `json:"-" query:"appliance"`
}

// RenameAppliance renames this appliance.
type RenameAppliance struct {
	Name string `json:"name"`
	Dry
}

// Renamed is the response to RenameAppliance.
type Renamed struct {
	Old       string `json:"old,omitempty"`
	Name      string `json:"name,omitempty"`
	Unchanged bool   `json:"unchanged,omitempty"`
	Plan      *Plan  `json:"plan,omitempty"`
}

// Origins of an address.
const (
	AddressInUse     = "in use"    // there is a connection to it
	AddressAdded     = "added"     // manually, on this appliance
	AddressAnnounced = "announced" // by the appliance itself
	AddressSeen      = "seen"      // it worked once
)

// Address is a network address of an appliance.
type Address struct {
	Address string    `json:"address"` // HOST:PORT
	From    string    `json:"from"`    // one of the Address constants
	SeenAt  time.Time `json:"seen_at,omitzero"`
}

// ChangeAddress adds or removes an address (HOST or HOST:PORT) of an appliance. Other members are not
// affected.
type ChangeAddress struct {
	Appliance string `json:"-" query:"appliance"`
	Address   string `json:"address"`
	Remove    bool   `json:"remove,omitempty"`
	Dry
}

// AddressChange is the response to ChangeAddress.
type AddressChange struct {
	Appliance string    `json:"appliance,omitempty"`
	Address   string    `json:"address,omitempty"` // HOST:PORT
	Removed   bool      `json:"removed,omitempty"`
	Addresses []Address `json:"addresses,omitempty"` // after the change
	Unchanged bool      `json:"unchanged,omitempty"`
	Plan      *Plan     `json:"plan,omitempty"`
}

// LanesAuto lets the daemon choose between quic and tcp for data connections.
const LanesAuto = "auto"

// SetLanes selects the transport for data sent to an appliance: auto, quic or tcp.
type SetLanes struct {
	Appliance string `json:"-" query:"appliance"`
	Lanes     string `json:"lanes"`
	Dry
}

// SetLimit limits the total network traffic to an appliance, in bytes per second. 0 removes the limit.
type SetLimit struct {
	Appliance           string          `json:"-" query:"appliance"`
	LimitBytesPerSecond int64           `json:"limit_bytes_per_second"`
	LimitHours          bandwidth.Hours `json:"limit_hours,omitzero"` // when the limit applies
	Dry
}

// LineChange is the response to SetLanes and SetLimit. It holds the resulting settings.
type LineChange struct {
	Appliance           string          `json:"appliance,omitempty"`
	Lanes               string          `json:"lanes,omitempty"`
	LimitBytesPerSecond *int64          `json:"limit_bytes_per_second,omitempty"` // nil: off
	LimitHours          bandwidth.Hours `json:"limit_hours,omitzero"`             // when the limit applies
	Unchanged           bool            `json:"unchanged,omitempty"`
	Runs                int64           `json:"runs,omitempty"` // active runs that are affected
	Plan                *Plan           `json:"plan,omitempty"`
}

// Ping is the result of one round trip to an appliance. The request is an ApplianceRequest. No reply is a
// CodePeerUnreachable error.
type Ping struct {
	Appliance  string  `json:"appliance"`
	ID         string  `json:"id"`
	Address    string  `json:"address"`             // with the port
	Transport  string  `json:"transport,omitempty"` // UDP or TCP
	Path       string  `json:"path,omitempty"`      // PathDirect or PathGateway, whose address is then Address
	Via        string  `json:"via,omitempty"`       // the name of that gateway
	RTTSeconds float64 `json:"rtt_seconds"`
}

// Throughput is the measured bandwidth to an appliance. The request is an ApplianceRequest. The measurement
// saturates the link for a few seconds.
type Throughput struct {
	Appliance string           `json:"appliance"`
	ID        string           `json:"id"`
	Lanes     []LaneThroughput `json:"lanes"`  // one per transport
	Use       string           `json:"use"`    // transport that the next run starts with
	Reason    string           `json:"reason"` // why Use was chosen; empty until a run has measured it
}

// LaneThroughput is the measurement for one transport.
type LaneThroughput struct {
	Kind           string  `json:"kind"` // quic or tcp
	Bytes          int64   `json:"bytes"`
	BytesPerSecond int64   `json:"bytes_per_second"`
	Seconds        float64 `json:"seconds"`
	RTTSeconds     float64 `json:"rtt_seconds,omitempty"`
	LossPercent    float64 `json:"loss_percent"` // packet loss
	Congestion     string  `json:"congestion,omitempty"`
	Error          string  `json:"error,omitempty"` // why the measurement failed
}

// Version identifies a build of btrmesh.
type Version struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Protocol int64  `json:"protocol"` // version of the mesh protocol
}

// ApplianceVersion describes the build that an appliance runs. Unknown fields are empty.
type ApplianceVersion struct {
	Appliance     string    `json:"appliance"`
	Self          bool      `json:"self,omitempty"`
	State         string    `json:"state"` // Online or Offline
	Version       string    `json:"version,omitempty"`
	Protocol      int64     `json:"protocol,omitempty"`       // newest supported version
	LeastProtocol int64     `json:"least_protocol,omitempty"` // oldest supported version
	AsOf          time.Time `json:"as_of,omitzero"`           // time of cached data; zero if current
}

// Incompatible is the state of an appliance that is reachable but is too old or too new for this one.
const Incompatible = "incompatible"

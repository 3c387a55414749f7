package control

import "time"

// The states of an appliance.
const (
	Online  = "online"
	Offline = "offline"
	Removed = "removed"
)

// What the connection to an appliance goes over: TCP where UDP gets no answer.
const (
	UDP = "udp"
	TCP = "tcp"
)

// Appliance is one member of the mesh as this one sees it. Lists fill it up to
// Removal; one appliance alone (appliance.show) fills the rest.
type Appliance struct {
	Name               string    `json:"name"`
	ID                 string    `json:"id"`
	Self               bool      `json:"self,omitempty"`
	State              string    `json:"state"`
	Address            string    `json:"address,omitempty"`   // without the port when it is the default one
	Transport          string    `json:"transport,omitempty"` // UDP or TCP, while it is online
	RTTSeconds         *float64  `json:"rtt_seconds,omitempty"`
	Version            string    `json:"version,omitempty"`
	Protocol           int64     `json:"protocol,omitempty"` // newest it speaks
	LastSeenAt         time.Time `json:"last_seen_at,omitzero"`
	ClockOffsetSeconds *float64  `json:"clock_offset_seconds,omitempty"` // its clock minus ours
	PairedAt           time.Time `json:"paired_at,omitzero"`
	Sends              int64     `json:"sends"`             // tasks from it to here; of this one: its own tasks
	Receives           int64     `json:"receives"`          // replicas there of shares here; of this one: replicas here
	Removal            *Removal  `json:"removal,omitempty"` // nil: nobody removed it

	ServiceOn  *bool     `json:"service_on,omitempty"`
	Addresses  []Address `json:"addresses,omitempty"`   // where it may be reached, best first
	AdmittedBy string    `json:"admitted_by,omitempty"` // empty: it founded the mesh
	Admitted   []string  `json:"admitted,omitempty"`    // members that it admitted
	MayWrite   []PoolUse `json:"may_write,omitempty"`   // pools here it was granted; of this one: none
	MayReceive []PoolUse `json:"may_receive,omitempty"` // pools there that were granted to this one

	AddTasks            []string `json:"add_tasks,omitempty"`              // commands that add its tasks to here again, on an appliance that takes its place
	Lanes               string   `json:"lanes,omitempty"`                  // what carries data there: auto, quic, tcp; of this one: empty
	LimitBytesPerSecond *int64   `json:"limit_bytes_per_second,omitempty"` // of all that goes there; nil: off
}

// PoolUse is a grant as seen from the appliance that got it.
type PoolUse struct {
	Pool       string `json:"pool"`
	QuotaBytes *int64 `json:"quota_bytes,omitempty"` // nil: no limit
}

// AppliancesRequest asks for the members; All also for removed ones.
type AppliancesRequest struct {
	All bool `query:"all"`
}

// ApplianceRequest names one appliance: by its name, a unique prefix, or its
// ID. One that was removed is found by its name in full or its ID.
type ApplianceRequest struct {
	Appliance string `json:"-" query:"appliance"`
}

// RenameAppliance asks to call this appliance otherwise.
type RenameAppliance struct {
	Name string `json:"name"`
	Dry
}

// Renamed answers RenameAppliance.
type Renamed struct {
	Old       string `json:"old,omitempty"`
	Name      string `json:"name,omitempty"`
	Unchanged bool   `json:"unchanged,omitempty"`
	Plan      *Plan  `json:"plan,omitempty"`
}

// Where an address is known from.
const (
	AddressInUse     = "in use"    // there is a connection to it
	AddressAdded     = "added"     // by hand, here
	AddressAnnounced = "announced" // by the appliance itself
	AddressSeen      = "seen"      // it worked once
)

// Address is one way to an appliance.
type Address struct {
	Address string    `json:"address"` // HOST:PORT
	From    string    `json:"from"`    // one of the Address constants
	SeenAt  time.Time `json:"seen_at,omitzero"`
}

// ChangeAddress asks to try, or no longer to try, an address (HOST or
// HOST:PORT) for an appliance. It is known here only.
type ChangeAddress struct {
	Appliance string `json:"-" query:"appliance"`
	Address   string `json:"address"`
	Remove    bool   `json:"remove,omitempty"`
	Dry
}

// AddressChange answers ChangeAddress.
type AddressChange struct {
	Appliance string    `json:"appliance,omitempty"`
	Address   string    `json:"address,omitempty"` // HOST:PORT
	Removed   bool      `json:"removed,omitempty"`
	Addresses []Address `json:"addresses,omitempty"` // all that are known now
	Unchanged bool      `json:"unchanged,omitempty"`
	Plan      *Plan     `json:"plan,omitempty"`
}

// LanesAuto is the choice of what carries data that leaves it to the daemon; the
// others are quic and tcp.
const LanesAuto = "auto"

// SetLanes asks what is to carry data to an appliance: auto, quic or tcp.
type SetLanes struct {
	Appliance string `json:"-" query:"appliance"`
	Lanes     string `json:"lanes"`
	Dry
}

// SetLimit asks to bound what goes from here to an appliance, in bytes per second
// on the wire; 0 is off.
type SetLimit struct {
	Appliance           string `json:"-" query:"appliance"`
	LimitBytesPerSecond int64  `json:"limit_bytes_per_second"`
	Dry
}

// LineChange answers SetLanes and SetLimit: how data goes to an appliance now.
type LineChange struct {
	Appliance           string `json:"appliance,omitempty"`
	Lanes               string `json:"lanes,omitempty"`
	LimitBytesPerSecond *int64 `json:"limit_bytes_per_second,omitempty"` // nil: off
	Unchanged           bool   `json:"unchanged,omitempty"`
	Runs                int64  `json:"runs,omitempty"` // under way, that it acts on
	Plan                *Plan  `json:"plan,omitempty"`
}

// Ping is one question to an appliance and back. The request is an
// ApplianceRequest; an appliance that does not answer is a PeerUnreachable
// error.
type Ping struct {
	Appliance  string  `json:"appliance"`
	ID         string  `json:"id"`
	Address    string  `json:"address"`             // with the port
	Transport  string  `json:"transport,omitempty"` // UDP or TCP
	RTTSeconds float64 `json:"rtt_seconds"`
}

// Throughput is what lanes to an appliance carry. The request is an
// ApplianceRequest; it takes some seconds and loads the line.
type Throughput struct {
	Appliance string           `json:"appliance"`
	ID        string           `json:"id"`
	Lanes     []LaneThroughput `json:"lanes"`  // one of each kind
	Use       string           `json:"use"`    // the kind that the next run begins with
	Reason    string           `json:"reason"` // why that; empty before a run has found out
}

// LaneThroughput is what one lane of a kind carried.
type LaneThroughput struct {
	Kind           string  `json:"kind"` // quic or tcp
	Bytes          int64   `json:"bytes"`
	BytesPerSecond int64   `json:"bytes_per_second"`
	Seconds        float64 `json:"seconds"`
	RTTSeconds     float64 `json:"rtt_seconds,omitempty"`
	LossPercent    float64 `json:"loss_percent"` // of the packets
	Congestion     string  `json:"congestion,omitempty"`
	Error          string  `json:"error,omitempty"` // why there is none
}

// Version is what a program is made of.
type Version struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Protocol int64  `json:"protocol"` // of the mesh
}

// ApplianceVersion is what an appliance runs; what is not known of it is empty.
type ApplianceVersion struct {
	Appliance     string    `json:"appliance"`
	Self          bool      `json:"self,omitempty"`
	State         string    `json:"state"` // Online or Offline
	Version       string    `json:"version,omitempty"`
	Protocol      int64     `json:"protocol,omitempty"`       // newest it speaks
	LeastProtocol int64     `json:"least_protocol,omitempty"` // oldest it speaks
	AsOf          time.Time `json:"as_of,omitzero"`           // when it was so; zero: now
}

// Incompatible is the state of an appliance that is reachable but shares no protocol with this one.
const Incompatible = "incompatible"

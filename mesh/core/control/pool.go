package control

import "time"

// PoolState is the availability of a pool.
type PoolState string

// The states. For all but PoolOpen, Problem says why.
const (
	PoolOpen     PoolState = "open"
	PoolReadOnly PoolState = "read-only" // by mount option, or after a file system error
	PoolAbsent   PoolState = "absent"    // it is not mounted
	PoolFailed   PoolState = "failed"    // mounted, but wholly or partly unusable
)

// Pool is one btrfs file system of an appliance.
type Pool struct {
	Appliance    string      `json:"appliance"`
	Self         bool        `json:"self,omitempty"` // it is on this appliance
	Name         string      `json:"pool"`
	State        PoolState   `json:"state,omitempty"`
	Problem      string      `json:"problem,omitempty"` // a sentence: why the pool is not open; empty when it is
	UUID         string      `json:"uuid,omitempty"`    // empty as long as it is not known
	Path         string      `json:"path,omitempty"`    // where it is mounted, or should be
	SizeBytes    *int64      `json:"size_bytes,omitempty"`
	FreeBytes    *int64      `json:"free_bytes,omitempty"`
	Profile      string      `json:"profile,omitempty"`       // of the data block groups: single, raid1, …; or mixed
	ReceivesFrom []Grant     `json:"receives_from,omitempty"` // one per appliance, including those that follow from AllMembers
	AllMembers   *Grant      `json:"all_members,omitempty"`   // the grant for present and future members
	Replicas     int64       `json:"replicas"`
	Warnings     []Condition `json:"warnings,omitempty"`
	AsOf         time.Time   `json:"as_of,omitzero"` // time of cached data; zero if current

	// The forecast is as in PoolSpace. Trend is empty if it is unknown.
	Trend             string    `json:"trend,omitempty"`
	GrowthBytesPerDay int64     `json:"growth_bytes_per_day,omitempty"`
	FullAt            time.Time `json:"full_at,omitzero"`
}

// The trends of a pool.
const (
	TrendSteady  = "steady" // it will not be full within five years
	TrendGrowing = "growing"
	TrendFull    = "full"
)

// Grant is a target's permission for one appliance to write into one pool.
type Grant struct {
	Appliance      string    `json:"appliance"`
	QuotaBytes     *int64    `json:"quota_bytes,omitempty"` // nil: no limit
	UsedBytes      *int64    `json:"used_bytes,omitempty"`
	Shares         []string  `json:"shares,omitempty"` // empty: all
	MinKeepSeconds *int64    `json:"min_keep_seconds,omitempty"`
	GivenAt        time.Time `json:"given_at,omitzero"`
	GuardPercent   int64     `json:"guard_percent,omitempty"` // 0: DefaultGuardPercent
	GuardOff       bool      `json:"guard_off,omitempty"`

	AllMembers bool     `json:"all_members,omitempty"` // it is the grant for all members, or follows from it
	Except     []string `json:"except,omitempty"`      // the members that the grant for all members leaves out
}

// AllMembers takes the place of an appliance's name in the grant for all members.
const AllMembers = "all members"

// DenyPool revokes an appliance's grant. Its transfers into the pool stop immediately, and its replicas are
// kept.
type DenyPool struct {
	Pool      string `json:"-" query:"pool"`
	Appliance string `json:"appliance"`
	Dry

	AllMembers bool `json:"all_members,omitempty"` // instead of Appliance; grants to single members stay
}

// AdoptPool accepts a pool that another appliance used last, or a disk that replaces a lost one.
type AdoptPool struct {
	Pool string `json:"-" query:"pool"`
	// Copied says that the owner has copied the pool's shares to the disk. They continue their history.
	Copied bool `json:"copied,omitempty"`
	Dry
}

// PoolAdoption is the response to AdoptPool.
type PoolAdoption struct {
	Pool
	Unchanged bool  `json:"unchanged,omitempty"` // it was in use already
	Plan      *Plan `json:"plan,omitempty"`

	Move *DiskMove `json:"move,omitempty"` // only with AdoptPool.Copied
}

// ForgetPool removes a btrfs disk as a place, and ends the wait for one that will not return. It deletes no copy.
type ForgetPool struct {
	Pool string `json:"-" query:"pool"` // APPLIANCE:POOL for a disk of another member
	Lost bool   `json:"lost,omitempty"` // has no effect
	Dry
}

// ForgottenPool is the response to ForgetPool.
type ForgottenPool struct {
	Pool      string   `json:"pool"`
	Archived  []string `json:"archived,omitempty"`  // the names of the tasks
	Shares    []string `json:"shares,omitempty"`    // that those tasks copied from the pool or to it
	Unchanged bool     `json:"unchanged,omitempty"` // it was forgotten already
	Plan      *Plan    `json:"plan,omitempty"`

	Warning string         `json:"warning,omitempty"` // if the configuration still names the pool
	GivenUp *GivenUp       `json:"given_up,omitempty"`
	History *HistoryChange `json:"history,omitempty"` // the snapshots that stay behind on the disk
}

// GrantChange is the response to AllowPool and DenyPool. Name prefixes are expanded.
type GrantChange struct {
	Pool        string `json:"pool,omitempty"`
	Appliance   string `json:"appliance,omitempty"`
	Grant       *Grant `json:"grant,omitempty"`     // nil after DenyPool
	Withdrawn   *Grant `json:"withdrawn,omitempty"` // the grant that DenyPool removed
	StoppedRuns int64  `json:"stopped_runs,omitempty"`
	Replicas    int64  `json:"replicas,omitempty"` // of that appliance in the pool
	Unchanged   bool   `json:"unchanged,omitempty"`
	Plan        *Plan  `json:"plan,omitempty"`
}

// Share is one writable subvolume of a pool.
type Share struct {
	Appliance       string        `json:"appliance"`
	Name            string        `json:"share"`
	Pool            string        `json:"pool"`
	Path            string        `json:"path,omitempty"`
	ReferencedBytes *int64        `json:"referenced_bytes,omitempty"`
	Snapshots       int64         `json:"snapshots"` // snapshots that btrmesh keeps for sending
	ReplicatesTo    []ShareTarget `json:"replicates_to,omitempty"`
	WorstLagSeconds *float64      `json:"worst_lag_seconds,omitempty"`
	Nested          []string      `json:"-"`                  // subvolumes inside, relative to Name
	System          bool          `json:"system,omitempty"`   // it belongs to the operating system
	LeftOut         bool          `json:"left_out,omitempty"` // the policies omit it on purpose
	Self            bool          `json:"self,omitempty"`     // it is on this appliance
	AsOf            time.Time     `json:"as_of,omitzero"`     // time of cached data; zero if current
}

// ShareTarget is one place a share is replicated to.
type ShareTarget struct {
	Appliance string `json:"appliance"`
	Pool      string `json:"pool,omitempty"` // empty for a local-only task
	Task      string `json:"task"`
	State     State  `json:"state"`

	Health CopyHealth `json:"health,omitzero"` // of its copy
}

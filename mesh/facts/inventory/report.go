// Package inventory records which copies of which share exist where, who
// reported them, and when.
//
// Each appliance reads its own disks into a Report and asks the other members
// for theirs when they announce a change. A copy is in the inventory only if its holder reported it. Reports
// are exchanged and stored as JSON, so their fields may only be added to.
//
// A report travels only when it changes:
//
//  1. A report has a version, which is a hash of its content. The hash omits the times of checks, but includes whether each
//     task and copy is late. An unchanged check is therefore no change, and a missed one is.
//  2. After fetching a report, a member sends a watch: a query that stays unanswered while the version holds.
//  3. Each appliance reads its pools every 30 seconds and answers the watches of other versions. Those members fetch the report
//     of that scan and judge it within 5 seconds. An appliance whose last scan began over 45 seconds ago ends all watches.
//  4. A pending watch confirms a report only up to the last packet on its connection, less those 45 seconds. A watch lasts at
//     most an hour, and the report is then fetched again.
//
// A member without a watch is asked every 30 seconds, and sends its report only if the version differs. One that returns with an
// unchanged report thus costs each other member one small query, and nobody a scan.
//
// Reports are stored when their structure changes, every six hours and at shutdown, so that an idle disk can sleep.
package inventory

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/state"
)

// Report is one appliance's account of its own disks and tasks. All times are
// on the clock of the appliance that keeps the report.
type Report struct {
	At     time.Time `json:"at"` // the disks were read no earlier than this
	Pools  []Pool    `json:"pools,omitempty"`
	Tasks  []Task    `json:"tasks,omitempty"`
	Copies []Copy    `json:"copies,omitempty"`

	Version     uint64    `json:"version,omitempty"` // see versionOf; zero if the report cannot be watched
	ConfirmedAt time.Time `json:"-"`                 // see KnownAt

	ServiceOn bool           `json:"service_on,omitempty"` // false if unknown
	Goals     []Goal         `json:"goals,omitempty"`
	Policies  []state.Policy `json:"policies,omitempty"` // for the appliance that may replace this one
	Skipped   []btrfs.UUID   `json:"skipped,omitempty"`  // see Intent
	Paused    []btrfs.UUID   `json:"paused,omitempty"`   // shares whose tasks are all disabled

	Findings []coverage.Finding    `json:"-"` // known only on the appliance itself
	Restored map[RestoredCopy]bool `json:"-"` // likewise
}

// RestoredCopy is a share that was restored beside its original.
type RestoredCopy struct {
	Name string
	Of   btrfs.UUID // the subvolume that its snapshot was taken of
}

// Goal is the number of copies that the policies of the reporting appliance want of a share.
type Goal struct {
	Share    ShareID    `json:"share"`
	Name     string     `json:"name"`
	PoolName string     `json:"pool_name"`
	Set      btrfs.UUID `json:"set,omitzero"` // see state.Task.Set
	Policy   string     `json:"policy"`
	Wanted   int        `json:"wanted"`
	Local    bool       `json:"local,omitempty"`    // a copy in another pool of the source counts
	Shortage string     `json:"shortage,omitempty"` // why the share has too few tasks
	Hint     hint.Hint  `json:"-"`                  // a command must not come from another appliance
	Surplus  string     `json:"-"`                  // a task that the share does not need
}

// IsShort reports whether a copy of the share could not be placed.
func (g Goal) IsShort() bool { return g.Shortage != "" }

// Pool is a pool of the reporting appliance.
type Pool struct {
	UUID     btrfs.UUID `json:"uuid,omitzero"` // zero if the pool has not been mounted since the daemon started
	Name     string     `json:"name"`
	Complete bool       `json:"complete,omitempty"` // all of its replicas were read

	Unplugged bool `json:"unplugged,omitempty"`
	Busy      bool `json:"busy,omitempty"`    // the daemon works on it
	Silent    bool `json:"silent,omitempty"`  // its file system hangs
	Blocked   bool `json:"blocked,omitempty"` // a btrfs is mounted or a server answers, but it is read-only or unusable
}

// Covers reports whether a replica that r does not list is certainly not in the named pool. A pool that r
// does not list either may be a disk that is unplugged.
func (r Report) Covers(pool string) bool {
	isNamed := func(p Pool) bool { return p.Name == pool }
	isUnread := func(p Pool) bool { return isNamed(p) && !p.Complete }
	return !r.At.IsZero() && slices.ContainsFunc(r.Pools, isNamed) && !slices.ContainsFunc(r.Pools, isUnread)
}

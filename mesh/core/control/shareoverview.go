package control

import (
	"time"

	"btrmesh/certs"
	"btrmesh/internal/hint"
)

// ShareOverview describes a subvolume of this appliance, or a replica that it holds. The facts about other
// appliances are from their last reports.
type ShareOverview struct {
	Address  string   `json:"address"` // POOL:SHARE, or the address of the replica
	Share    string   `json:"share"`   // its name on the source
	Source   string   `json:"source"`
	SourceID certs.ID `json:"source_id,omitzero"`
	Pool     string   `json:"pool"`            // on this appliance
	Outer    string   `json:"outer,omitempty"` // the address of the share in which it is nested

	Path     string `json:"path,omitempty"`     // of the writable share; empty if there is none
	Excluded bool   `json:"excluded,omitempty"` // the policies leave it out on purpose

	Replica    *Replica    `json:"replica,omitempty"`
	Tasks      []Task      `json:"tasks,omitempty"`      // the local tasks that send it; archived ones come last
	Protection *Protection `json:"protection,omitempty"` // absent if nothing is meant to protect it

	Snapshots int64  `json:"snapshots"` // in Pool
	Newest    string `json:"newest_snapshot,omitempty"`

	Rollback *LastRollback `json:"rollback,omitempty"`

	Moves hint.List `json:"-"` // the handovers, failovers and failbacks that the web UI offers
}

// LastRollback is a rollback that can be undone, or a change in place that has not finished.
type LastRollback struct {
	TakenAt    time.Time `json:"taken_at"` // of the snapshot that the share returns to
	Unfinished bool      `json:"unfinished,omitempty"`
	Folder     string    `json:"folder,omitempty"` // if only this directory of the share returns
}

package control

import (
	"path"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

// Rollback returns shares to an earlier state, in place. Exactly one of To, BeforeAlarm, Undo and Resume is set.
type Rollback struct {
	Shares      []string `json:"shares,omitempty"`       // or folders in them; with BeforeAlarm, none means all that have an alarm
	To          string   `json:"to,omitempty"`           // a time, or the name of a snapshot
	BeforeAlarm bool     `json:"before_alarm,omitempty"` // the state before the last mass change
	Undo        bool     `json:"undo,omitempty"`         // the state before the last rollback
	Resume      bool     `json:"resume,omitempty"`       // finish a rollback or failback that has stopped half-way

	// AllowMissing leaves a nested subvolume as it is if it cannot be rolled back. With BeforeAlarm, it also passes over
	// a newer pin in a place that cannot be searched.
	AllowMissing bool `json:"allow_missing,omitempty"`
	// Exact leaves a deleted nested subvolume deleted if the latest snapshot lacks it. It requires To.
	Exact bool `json:"exact,omitempty"`
	fileapi.Bandwidth
	Dry
}

// TakeOver makes the shares of another appliance live on this one, in a failover or a failback.
type TakeOver struct {
	Shares []string `json:"shares,omitempty"` // or the addresses of their replicas
	All    bool     `json:"all,omitempty"`    // instead of Shares
	From   string   `json:"from,omitempty"`   // optional if only one appliance has replicas of Shares here
	// As is the name of the live share, if Shares has one. Only a failover accepts it.
	As string `json:"as,omitempty"`
	fileapi.Tolerance
	fileapi.Bandwidth
	Dry
}

// HandOverShares makes shares read-only and sends their last changes to another appliance.
type HandOverShares struct {
	Shares []string `json:"shares,omitempty"`
	All    bool     `json:"all,omitempty"` // instead of Shares: those that came from To in a failover, or else all that go there
	To     string   `json:"to,omitempty"`  // APPLIANCE, or APPLIANCE:POOL if it has several copies
	// Undo makes shares writable again that have not been taken over. To is optional, and no Shares mean all.
	Undo bool `json:"undo,omitempty"`
	// ForGood ends a failover to To instead: the old shares become read-only, their tasks stop, and nothing is sent.
	ForGood bool `json:"for_good,omitempty"`
	Dry
}

// The kinds of ShareOperation.
const (
	KindRollback = "rollback"
	KindHandover = "handover"
	KindFailover = "failover"
	KindFailback = "failback"
	KindUndo     = "undo"     // of a failover
	KindTakeBack = "takeback" // see HandOverShares.Undo
	KindLeave    = "leave"    // see HandOverShares.ForGood
)

// ShareOperation is the progress of a rollback, handover, failover or failback. The last item of its stream has
// the results, or the plan of a dry run. Error is that of the first share that failed.
type ShareOperation struct {
	Operation
	Peer     string        `json:"peer,omitempty"` // the other appliance
	Shares   []ShareChange `json:"shares,omitempty"`
	Warnings hint.List     `json:"warnings,omitempty"`
	Next     hint.List     `json:"next,omitempty"`    // commands that may follow
	Offered  []string      `json:"offered,omitempty"` // small shares that a rollback with BeforeAlarm includes only by name

	PeerOffline bool `json:"peer_offline,omitempty"` // a failover could not reach Peer
}

// ShareChange is what a ShareOperation did to one share, or would do.
type ShareChange struct {
	Share     string `json:"share"`
	Replica   string `json:"replica,omitempty"` // from which a failover or failback takes it
	Folder    string `json:"folder,omitempty"`  // a rollback changes only this directory in Share
	Pool      string `json:"pool,omitempty"`
	Path      string `json:"path,omitempty"`
	Nested    int64  `json:"nested,omitempty"`    // subvolumes inside it that are included
	Unchanged bool   `json:"unchanged,omitempty"` // an earlier command has done it, or nothing differs

	StaysWritable bool `json:"stays_writable,omitempty"` // although it is no longer in use here

	Snapshot    string    `json:"snapshot,omitempty"` // the state that the share has afterwards
	TakenAt     time.Time `json:"taken_at,omitzero"`
	FetchedFrom string    `json:"fetched_from,omitempty"` // if that state was not on this pool

	InPlace    bool         `json:"in_place,omitempty"`
	Files      *FileChanges `json:"files,omitempty"`      // unknown to a dry run that would have to fetch the snapshot
	Saved      string       `json:"saved,omitempty"`      // the pinned snapshot of the previous state
	SavedUntil time.Time    `json:"saved_until,omitzero"` // zero if that pin does not expire

	Targets  []string       `json:"targets,omitempty"` // where a failover or failback replicates it
	Warnings hint.List      `json:"warnings,omitempty"`
	Error    *problem.Error `json:"error,omitempty"`
}

// Subject returns the name of the share, followed by the path of the folder if there is one.
func (c ShareChange) Subject() string { return path.Join(c.Share, c.Folder) }

// FileChanges counts the files that a change in place touches.
type FileChanges struct {
	Restored int64 `json:"restored"` // that the share lacked
	Replaced int64 `json:"replaced"`
	Removed  int64 `json:"removed"`
	Bytes    int64 `json:"bytes"` // of the restored content
}

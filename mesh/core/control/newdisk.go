package control

import (
	"time"

	"btrmesh/internal/hint"
)

// DiskMove describes how the shares that the owner has copied to a new disk continue their history.
type DiskMove struct {
	Shares []CopiedShare `json:"shares"` // outer before nested
	Places []Resend      `json:"places"`

	History *HistoryChange `json:"history,omitempty"` // the snapshots that stay behind on the former disk
}

// LeftOut returns the names of the shares that do not continue.
func (m DiskMove) LeftOut() (names []string) {
	for _, share := range m.Shares {
		if share.Problem != "" {
			names = append(names, share.Share)
		}
	}
	return names
}

// CopiedShare is a share, or a nested subvolume, that was on the former disk.
type CopiedShare struct {
	Share   string    `json:"share"`
	Problem string    `json:"problem,omitempty"` // why it does not continue
	Hint    hint.Hint `json:"hint,omitzero"`     // for Problem

	// The copy was compared with the newest snapshot in any place. These are zero if there is none.
	Snapshot string    `json:"snapshot,omitempty"`
	TakenAt  time.Time `json:"taken_at,omitzero"`
	// Lacks counts the files of that snapshot that are missing, older or shorter in the copy. If there are any, the
	// places keep the snapshot and raise an alarm.
	Lacks   int64    `json:"lacks,omitempty"`
	Samples []string `json:"samples,omitempty"` // the first of those files
}

// Resend is what the next runs send to one place.
type Resend struct {
	Place     string `json:"place"` // APPLIANCE:POOL
	Bytes     int64  `json:"bytes"` // estimated; for a vault, the data that is read and not uploaded again
	IsVault   bool   `json:"vault,omitempty"`
	RoomBytes *int64 `json:"room_bytes,omitempty"` // nil for a vault, or if the place did not answer
}

// Fits reports whether the place is not known to lack room.
func (r Resend) Fits() bool { return r.RoomBytes == nil || r.Bytes <= *r.RoomBytes }

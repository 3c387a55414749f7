package control

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Tidy deletes what ended failovers have left on this appliance.
type Tidy struct {
	// Shares limits it to these. A named share is deleted even if it may have files that exist nowhere else.
	Shares []string `json:"shares,omitempty"`
	Dry
}

// Forget stops copying a share, and deletes its snapshots and copies on this appliance. It never deletes the share.
type Forget struct {
	Share string `json:"share"` // a local share, or SHARE@SOURCE
	Dry
}

// LeftoverKind says what a Leftover is.
type LeftoverKind string

// The kinds of Leftover.
const (
	LeftoverShare     LeftoverKind = "share"     // a read-only share with its nested subvolumes and local snapshots
	LeftoverSnapshots LeftoverKind = "snapshots" // the local snapshots of a share
	LeftoverCopy      LeftoverKind = "copy"      // the replicas of a share and its nested subvolumes in one place
)

// Leftover is something that Tidy or Forget deletes or keeps.
type Leftover struct {
	Kind      LeftoverKind `json:"kind"`
	Name      string       `json:"name"` // of the share, or SHARE@SOURCE
	Pool      string       `json:"pool"`
	Snapshots int64        `json:"snapshots"`           // of the outermost subvolume
	LastCopy  bool         `json:"last_copy,omitempty"` // it may have files that exist nowhere else

	// LeftOutElsewhere names patterns of the remaining copies, if each of those may lack files that this one has.
	LeftOutElsewhere string `json:"left_out_elsewhere,omitempty"`

	Reason phrase.Text `json:"reason,omitempty"` // why it is kept
	Hints  hint.List   `json:"hints,omitempty"`
}

// Tidied is the response to Tidy and Forget.
type Tidied struct {
	Appliance string     `json:"appliance"`
	Policies  []string   `json:"policies,omitempty"` // that exclude the share from now on
	Tasks     []string   `json:"tasks,omitempty"`    // that are archived
	Deleted   []Leftover `json:"deleted"`
	Kept      []Leftover `json:"kept"`
	Next      hint.List  `json:"next,omitempty"` // the same job on other appliances
	Plan      *Plan      `json:"plan,omitempty"`

	History *HistoryChange `json:"history,omitempty"`

	Others []Part[Tidied] `json:"others,omitempty"`
}

// ChangesAnything reports whether t stops or deletes something.
func (t Tidied) ChangesAnything() bool { return len(t.Policies)+len(t.Tasks)+len(t.Deleted) > 0 }

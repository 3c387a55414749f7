package control

import (
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/warncode"
)

// Reason says why an appliance was removed.
type Reason string

// Removal reasons, as stored in membership records.
const (
	ReasonLeft        Reason = "left" // it removed itself
	ReasonRemoved     Reason = "removed"
	ReasonLost        Reason = "lost" // lost or stolen
	ReasonCompromised Reason = "compromised"
)

// Removal describes how an appliance lost its membership.
type Removal struct {
	By     string    `json:"by"` // the first appliance that removed it
	At     time.Time `json:"at,omitzero"`
	Reason Reason    `json:"reason"`
	Kept   bool      `json:"kept,omitempty"` // this appliance overrides the removal
}

// HeldRemoval is an attempt by one appliance to remove more than half of the mesh. It has no local effect
// until an operator approves (RemoveAppliance) or rejects (KeepAppliance) each subject.
type HeldRemoval struct {
	By       string    `json:"by"`
	Subjects []string  `json:"subjects"` // appliances that await a decision
	Members  int64     `json:"members"`  // size of the mesh before the removal
	Since    time.Time `json:"since,omitzero"`
}

// RemoveAppliance permanently removes an appliance, which may be this one, from the mesh. Members that it
// admitted stay unless listed in Also. Any held removal of the appliance is approved. The local tasks that send to it, its
// part in the local policies and its grants end, even if it has been removed already.
type RemoveAppliance struct {
	Appliance string   `json:"-" query:"appliance"`
	Lost      bool     `json:"lost,omitempty"` // lost or stolen
	Also      []string `json:"also,omitempty"`

	// Forget also ends the local warnings about its shares.
	Forget bool `json:"forget,omitempty"`
	Dry
}

// KeepAppliance keeps an appliance as a member locally, overriding removals by others and rejecting held ones.
// Naming this appliance declares it the original of two machines that share a key.
type KeepAppliance struct {
	Appliance string `json:"-" query:"appliance"`
	Dry
}

// MemberChange is the response to RemoveAppliance and KeepAppliance.
type MemberChange struct {
	Appliance   string   `json:"appliance,omitempty"`
	ID          string   `json:"id,omitempty"`
	Self        bool     `json:"self,omitempty"`
	Also        []string `json:"also,omitempty"` // removed with it
	Stay        []string `json:"stay,omitempty"` // members that it admitted and that remain
	StoppedRuns int64    `json:"stopped_runs,omitempty"`
	Decided     []string `json:"decided,omitempty"`   // authors of the held removals that this resolved
	Duplicate   bool     `json:"duplicate,omitempty"` // a duplicate key was resolved
	Unchanged   bool     `json:"unchanged,omitempty"`
	Plan        *Plan    `json:"plan,omitempty"`

	GivenUp *GivenUp       `json:"given_up,omitempty"`
	History *HistoryChange `json:"history,omitempty"` // of a removal: the snapshots that stay behind on the appliance
}

// RemovalPreview describes the effects of removing an appliance.
type RemovalPreview struct {
	Appliance string   `json:"appliance"`
	ID        string   `json:"id"`
	Self      bool     `json:"self,omitempty"`     // this appliance would leave
	Admitted  []string `json:"admitted,omitempty"` // members that it admitted and that would remain
	Also      []string `json:"also,omitempty"`     // members that it admitted and that would be removed
	Members   []string `json:"members"`            // all remaining members
	Tasks     []string `json:"tasks,omitempty"`    // local tasks that would lose their target
	Replicas  []string `json:"replicas,omitempty"` // local replicas of its shares
	Held      []string `json:"held,omitempty"`     // authors of the held removals that would be approved
}

// Condition returns a warning with the commands that resolve h.
func (h HeldRemoval) Condition() Condition {
	w := Condition{Code: warncode.RemovalHeld, Subject: h.By, Level: Degraded, Text: phrase.Sprintf(
		"%s wants to remove %d of %s: %s. The removal is on hold until you decide.",
		h.By, len(h.Subjects), quantity.Count(h.Members, "appliance"), strings.Join(h.Subjects, ", "))}
	for _, name := range h.Subjects[:min(len(h.Subjects), 4)] { // keep the list of hints short
		w.Hints = append(w.Hints, hint.ApplianceKeep.For(name).Remark("reject"),
			hint.ApplianceRemove.For(name).Remark("approve"))
	}
	w.Hints = append(w.Hints, hint.ApplianceRemove.For(h.By).Remark("if "+h.By+" is compromised"))
	return w
}

// Duplicate reports that two machines use one appliance's key, typically after a disk was cloned.
type Duplicate struct {
	Appliance string    `json:"appliance"`
	Self      bool      `json:"self,omitempty"`      // the key is this appliance's
	Addresses []string  `json:"addresses,omitempty"` // of both machines; if Self, only of the other one
	HeardAt   time.Time `json:"heard_at,omitzero"`
}

// Condition returns a warning about d. It is critical, and can be resolved locally, only if d.Self is set.
func (d Duplicate) Condition() Condition {
	if d.Self {
		e := problem.Fail(problem.CodeClonedIdentity, "here", d.Appliance, "addresses", d.Addresses)
		return Condition{
			Code: warncode.ApplianceDuplicate, Subject: d.Appliance, Level: Critical,
			Text: e.Msg + " To fix this, " + e.Facts[0] + ".", Hints: e.Hints,
		}
	}
	text := "the key of " + d.Appliance + " is used by two machines"
	if len(d.Addresses) > 0 {
		text += " (" + strings.Join(d.Addresses, ", ") + ")"
	}
	return Condition{
		Code: warncode.ApplianceDuplicate, Subject: d.Appliance, Level: Degraded, Text: phrase.Sprintf("%s.", text),
		Hints: hint.List{hint.Status.On(d.Appliance)},
	}
}

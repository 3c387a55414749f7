package control

import (
	"fmt"
	"strings"
	"time"

	"btrmesh/internal/shell"
)

// Reason says why an appliance was removed.
type Reason string

// The reasons, as the membership records have them.
const (
	ReasonLeft        Reason = "left" // it removed itself
	ReasonRemoved     Reason = "removed"
	ReasonLost        Reason = "lost" // it may be in foreign hands
	ReasonCompromised Reason = "compromised"
)

// Removal is how an appliance came to be no member any more.
type Removal struct {
	By     string    `json:"by"` // the first who removed it
	At     time.Time `json:"at,omitzero"`
	Reason Reason    `json:"reason"`
	Kept   bool      `json:"kept,omitempty"` // it is a member here all the same
}

// HeldRemoval is what one appliance would remove at once, more than half of the
// mesh. It has no effect here until a person approves it (RemoveAppliance) or
// refuses it (KeepAppliance), subject by subject.
type HeldRemoval struct {
	By       string    `json:"by"`
	Subjects []string  `json:"subjects"` // not decided yet
	Members  int64     `json:"members"`  // of the mesh before it
	Since    time.Time `json:"since,omitzero"`
}

// RemoveAppliance asks to remove an appliance from the mesh for good, or this
// one to leave it. Members that it admitted stay, but for those of Also.
// That also ends the question of removals of it that are held here.
type RemoveAppliance struct {
	Appliance string   `json:"-" query:"appliance"`
	Lost      bool     `json:"lost,omitempty"` // it may be in foreign hands
	Also      []string `json:"also,omitempty"`
	Dry
}

// KeepAppliance asks to ignore here whatever others decide about an appliance:
// it stays a member, and removals of it that are held are refused. Of this
// appliance itself it says that this machine is the real one of two with the
// same key.
type KeepAppliance struct {
	Appliance string `json:"-" query:"appliance"`
	Dry
}

// MemberChange answers RemoveAppliance and KeepAppliance.
type MemberChange struct {
	Appliance   string   `json:"appliance,omitempty"`
	ID          string   `json:"id,omitempty"`
	Self        bool     `json:"self,omitempty"`
	Also        []string `json:"also,omitempty"` // removed with it
	Stay        []string `json:"stay,omitempty"` // admitted by it, and members still
	StoppedRuns int64    `json:"stopped_runs,omitempty"`
	Decided     []string `json:"decided,omitempty"`   // whose held removals were approved or refused by this
	Duplicate   bool     `json:"duplicate,omitempty"` // the question of two machines with one key is settled
	Unchanged   bool     `json:"unchanged,omitempty"`
	Plan        *Plan    `json:"plan,omitempty"`
}

// RemovalPreview is what removing an appliance would mean.
type RemovalPreview struct {
	Appliance string   `json:"appliance"`
	ID        string   `json:"id"`
	Self      bool     `json:"self,omitempty"`     // this appliance would leave
	Admitted  []string `json:"admitted,omitempty"` // members because of it, that stay
	Also      []string `json:"also,omitempty"`     // members because of it, that go too
	Members   []string `json:"members"`            // who is left, this one included unless it leaves
	Tasks     []string `json:"tasks,omitempty"`    // here, that would have no target any more
	Replicas  []string `json:"replicas,omitempty"` // here, of its shares
	Held      []string `json:"held,omitempty"`     // whose held removals of it would be approved
}

// Condition tells an operator of h and how to decide.
func (h HeldRemoval) Condition() Condition {
	w := Condition{Code: "removal.held", Subject: h.By, Level: Degraded, Text: fmt.Sprintf(
		"%s wants to remove %d of %s: %s. The removal is on hold until you decide.",
		h.By, len(h.Subjects), Count(h.Members, "appliance"), strings.Join(h.Subjects, ", "))}
	for _, name := range h.Subjects[:min(len(h.Subjects), 4)] { // of a big one, the first have to do
		w.Hints = append(w.Hints, shell.Command("sudo btrmesh appliance keep %s  # reject", name), shell.Command("sudo btrmesh appliance remove %s  # approve", name))
	}
	w.Hints = append(w.Hints, shell.Command("sudo btrmesh appliance remove %s  # if %s is compromised", h.By, h.By))
	return w
}

// Duplicate is a second machine that uses the key of an appliance: a copied disk.
type Duplicate struct {
	Appliance string    `json:"appliance"`
	Self      bool      `json:"self,omitempty"`      // the key is this appliance's
	Addresses []string  `json:"addresses,omitempty"` // of both, or for Self of the other
	HeardAt   time.Time `json:"heard_at,omitzero"`
}

// Condition tells an operator of t. Only about this appliance itself is it
// critical and has it a cure here.
func (d Duplicate) Condition() Condition {
	if d.Self {
		e := Fail(CodeClonedIdentity, "here", d.Appliance, "addresses", d.Addresses)
		return Condition{Code: "appliance.duplicate", Subject: d.Appliance, Level: Critical, Text: e.Msg + " To fix this, " + e.Facts[0] + ".", Hints: e.Hints}
	}
	text := "the key of " + d.Appliance + " is used by two machines"
	if len(d.Addresses) > 0 {
		text += " (" + strings.Join(d.Addresses, ", ") + ")"
	}
	return Condition{
		Code: "appliance.duplicate", Subject: d.Appliance, Level: Degraded, Text: text + ".", Hints: []string{shell.Command("on %s: btrmesh status", d.Appliance)},
	}
}

package control

import "time"

// ReplaceAppliance gives the local replicas and grants of a lost appliance to its successor, and removes
// the lost one from the mesh. Without a Successor it only does the latter, which frees the name.
type ReplaceAppliance struct {
	Appliance string `json:"-" query:"appliance"`
	Successor string `json:"successor,omitempty"`
	Dry
}

// Replacement is the response to ReplaceAppliance.
type Replacement struct {
	Appliance   string   `json:"appliance"`
	ApplianceID string   `json:"appliance_id"`
	Successor   string   `json:"successor,omitempty"`
	Shares      []string `json:"shares"` // whose replicas change hands
	Plan        *Plan    `json:"plan,omitempty"`
}

// Recover selects the work of a recovery.
type Recover struct {
	// Pool receives the shares whose old pool has no namesake here. It is optional if there is only one.
	Pool string `json:"-" query:"pool"`

	// See Tolerance.
	AllowMissing bool `json:"-" query:"allow_missing"`
	SkipDamaged  bool `json:"-" query:"skip_damaged"`

	NoLimit bool `json:"-" query:"no_bwlimit"` // see Bandwidth
}

// RecoveryPlan lists the work that remains to rebuild this appliance.
type RecoveryPlan struct {
	Shares   []RecoveredShare `json:"shares"`
	Policies []string         `json:"policies,omitempty"`
	Warnings []string         `json:"warnings,omitempty"`

	PolicyRules []Policy  `json:"policy_rules,omitempty"` // the Policies, as they will be stored
	Gaps        []Silence `json:"gaps,omitempty"`         // places that were not searched; the recovery then ends with an error
}

// NewerSnapshot is a snapshot with work that an already recovered share lacks.
type NewerSnapshot struct {
	Snapshot string `json:"snapshot"`
	From     string `json:"from"` // APPLIANCE:POOL
	Task     string `json:"task"` // restores it
}

// RecoveredShare is one share of a RecoveryPlan.
type RecoveredShare struct {
	Share         string    `json:"share"`
	Pool          string    `json:"pool"`
	From          string    `json:"from,omitempty"` // APPLIANCE:POOL; empty if the share is already here
	TakenAt       time.Time `json:"taken_at"`
	EstimateBytes int64     `json:"estimate_bytes"`
	Tasks         []string  `json:"tasks"`
	Problem       string    `json:"problem,omitempty"` // why it cannot be recovered

	Newer []NewerSnapshot `json:"newer,omitempty"`
}

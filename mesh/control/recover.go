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
}

// RecoveryPlan lists the work that remains to rebuild this appliance.
type RecoveryPlan struct {
	Shares   []RecoveredShare `json:"shares"`
	Policies []string         `json:"policies,omitempty"`
	Warnings []string         `json:"warnings,omitempty"`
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
}

package control

import (
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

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
	Shares      []string `json:"shares"`           // whose replicas change hands
	Tasks       []string `json:"tasks,omitempty"`  // that send to the successor instead
	Sender      string   `json:"sender,omitempty"` // the appliance of those tasks
	Plan        *Plan    `json:"plan,omitempty"`

	Others []Part[Replacement] `json:"others,omitempty"`
}

// Recover selects the work of a recovery.
type Recover struct {
	// Pool receives the shares whose old pool has no namesake here. It is optional if there is only one.
	Pool string `json:"-" query:"pool"`

	// See Tolerance.
	AllowMissing bool `json:"-" query:"allow_missing"`
	SkipDamaged  bool `json:"-" query:"skip_damaged"`

	NoLimit bool `json:"-" query:"no_bwlimit"` // see Bandwidth

	Scope *RecoveryScope `json:"scope,omitempty"` // RouteRecoveryPlan cannot carry it; use RouteRecoveryPreview
}

// RecoveryScope selects the shares and the source of a recovery. At most one of Disk, Vault and Place is set.
type RecoveryScope struct {
	Shares []string  `json:"shares,omitempty"` // in this order; none means all
	Adopt  bool      `json:"adopt,omitempty"`  // consents to RecoveryPlan.Adopts
	Disk   string    `json:"disk,omitempty"`   // where a lost appliance's btrfs backup disk is mounted; a recovery takes it over
	Vault  *AddVault `json:"vault,omitempty"`  // only for a preview or a test, which read it without a takeover
	Place  string    `json:"place,omitempty"`  // only for a test: an appliance, a pool, a vault or APPLIANCE:POOL

	// Settings is the digest of RecoveryPlan.Settings, and consents to its channels. Files, if root sets it, adds its files.
	Settings string `json:"settings,omitempty"`
	Files    bool   `json:"files,omitempty"`

	// Sender is a member on which this appliance has replaced a target. The recovery lets it write into the pools of its tasks.
	Sender string `json:"sender,omitempty"`
}

// RecoveryTest is the progress of a rehearsed recovery. The last item of its stream has the results.
type RecoveryTest struct {
	Operation
	Places []TestedPlace `json:"places,omitempty"`
}

// TestedPlace is the result of recovering from one place alone.
type TestedPlace struct {
	Place    string        `json:"place"` // APPLIANCE:POOL
	Restore  *RestorePlan  `json:"restore_plan,omitempty"`
	Warnings hint.List     `json:"warnings,omitempty"`
	Failures []phrase.Text `json:"failures,omitempty"` // none if it has passed
}

// LastRecoveryTest says when a place last passed a rehearsed recovery of all its shares.
type LastRecoveryTest struct {
	Appliance string    `json:"appliance"`
	Pool      string    `json:"pool"`
	PassedAt  time.Time `json:"passed_at,omitzero"`
	FailedAt  time.Time `json:"failed_at,omitzero"` // only if it has not passed since
}

// AdoptedDisk is a disk that a recovery starts to use as a pool.
type AdoptedDisk struct {
	Pool string `json:"pool"`
	Path string `json:"path"`
}

// RecoveryPlan lists the work that remains to rebuild this appliance.
type RecoveryPlan struct {
	Shares   []RecoveredShare `json:"shares"`
	Policies []string         `json:"policies,omitempty"`
	Warnings hint.List        `json:"warnings,omitempty"`

	PolicyRules []Policy          `json:"policy_rules,omitempty"` // the Policies, as they will be stored
	Gaps        []problem.Silence `json:"gaps,omitempty"`         // places that were not searched; the recovery then ends with an error

	Restore *RestorePlan  `json:"restore_plan,omitempty"`
	Adopts  []AdoptedDisk `json:"adopts,omitempty"`
	Blocked bool          `json:"blocked,omitempty"` // there are Shares, and none can be restored

	Grants []RecoveredGrant `json:"grants,omitempty"` // for RecoveryScope.Sender

	Settings *RecoveredSettings `json:"settings,omitempty"`
}

// RecoveredGrant is the access to a pool that a recovery gives to a member.
type RecoveredGrant struct {
	Grant
	Pool string `json:"pool"`
}

// NewerSnapshot is a snapshot with work that an already recovered share lacks.
type NewerSnapshot struct {
	Snapshot string `json:"snapshot"`
	From     string `json:"from"` // APPLIANCE:POOL
	Task     string `json:"task"` // restores it
}

// RecoveredShare is one share of a RecoveryPlan.
type RecoveredShare struct {
	Share         string      `json:"share"`
	Pool          string      `json:"pool"`
	From          string      `json:"from,omitempty"` // APPLIANCE:POOL; empty if the share is already here
	TakenAt       time.Time   `json:"taken_at"`
	EstimateBytes int64       `json:"estimate_bytes"`
	Tasks         []string    `json:"tasks"`
	Problem       phrase.Text `json:"problem,omitempty"` // why it cannot be recovered

	Newer []NewerSnapshot `json:"newer,omitempty"`

	PartOf string `json:"part_of,omitempty"` // see Protection
}

// NothingToRecover refuses to take a vault over for a plan that is blocked.
func NothingToRecover(plan RecoveryPlan) *problem.Error {
	e := problem.Errorf(problem.CodeRunFailed, "no share can be recovered, so the vault was not taken over.")
	for _, share := range plan.Shares {
		if share.Problem != "" {
			e = e.Fact("%s: %s", share.Share, share.Problem)
		}
	}
	return e
}

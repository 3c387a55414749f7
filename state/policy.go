package state

import (
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/state/task"
)

// Policy is a rule that creates and maintains tasks.
type Policy struct {
	Name         string         `cbor:"1,keyasint,omitzero" json:"name,omitzero"`
	Shares       []string       `cbor:"2,keyasint,omitzero" json:"shares,omitzero"`        // patterns; empty: all shares
	Exclude      []string       `cbor:"3,keyasint,omitzero" json:"exclude,omitzero"`       // patterns
	Targets      []PolicyTarget `cbor:"4,keyasint,omitzero" json:"targets,omitzero"`       // empty: they are chosen
	Copies       int64          `cbor:"5,keyasint,omitzero" json:"copies,omitzero"`        // equals the number of Targets, if there are any
	ReplaceAfter time.Duration  `cbor:"6,keyasint,omitzero" json:"replace_after,omitzero"` // 0: only removed targets are replaced
	Settings     task.Settings  `cbor:"7,keyasint,omitzero" json:"settings,omitzero"`      // of its copies; see task.Derive
	Disabled     bool           `cbor:"8,keyasint,omitzero" json:"disabled,omitzero"`

	Scope PolicyScope `cbor:"9,keyasint,omitzero" json:"scope,omitzero"`

	// Recovered means that a holder reported the policy to a recovery, so the version in a vault may replace it.
	Recovered bool `cbor:"20,keyasint,omitzero" json:"-"`

	// PackedIgnore holds a long Settings.Ignore while the policy is encoded. It is empty otherwise.
	PackedIgnore string `cbor:"155,keyasint,omitzero" json:"packed_ignore,omitzero"`
}

// PolicyTarget is a target that a policy names.
type PolicyTarget struct {
	Appliance certs.ID `cbor:"1,keyasint,omitzero" json:"appliance,omitzero"`
	Pool      string   `cbor:"2,keyasint,omitzero" json:"pool,omitzero"` // empty: any granted pool
}

// Policies returns all policies by name. See [Tx] for corrupt entries.
func (tx *Tx) Policies() ([]Policy, error) { return list[Policy](tx, []byte{kindPolicy}) }

// Policy returns the policy called name and whether it exists.
func (tx *Tx) Policy(name string) (Policy, bool, error) {
	return get[Policy](tx, keyOf(kindPolicy, []byte(name)))
}

// PutPolicy adds or replaces a policy. Its tasks follow its settings at once.
func (tx *Tx) PutPolicy(p Policy) error {
	if old, exists, err := tx.Policy(p.Name); err != nil || (exists && old.Settings != p.Settings) {
		tx.noteTasks(func(t Task) bool { return t.Policy == p.Name })
	}
	return tx.put(p, kindPolicy, []byte(p.Name))
}

// DeletePolicy deletes a policy if it exists. Its remaining tasks keep their settings.
func (tx *Tx) DeletePolicy(name string) error {
	if err := tx.releaseTasks(name); err != nil {
		return err
	}
	return tx.drop(keyOf(kindPolicy, []byte(name)))
}

// Holder returns t without the name of a btrfs pool. Copies are independent of each other if their holders differ: the
// pools of one appliance count once, and each vault counts by itself.
func (t PolicyTarget) Holder() PolicyTarget {
	if !model.IsVault(t.Pool) {
		t.Pool = ""
	}
	return t
}

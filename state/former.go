package state

import "btrmesh/state/task"

// A policy ends with its last place, but the shares that the owner has left out of it must not be sent to the next one.
// Its exclusions are therefore stored on their own, as a Policy that has nothing else, until another policy takes them over.

// FormerExclusions returns the exclusions of the policies that have ended. See [Tx] for corrupt entries.
func (tx *Tx) FormerExclusions() ([]Policy, error) { return list[Policy](tx, []byte{kindExclusions}) }

// KeepExclusions stores the exclusions of a policy that ends, if it has any.
func (tx *Tx) KeepExclusions(p Policy) error {
	if len(p.Exclude) == 0 {
		return nil
	}
	p.Scope.Selected = nil
	return tx.put(Policy{Name: p.Name, Exclude: p.Exclude, Scope: p.Scope}, kindExclusions, []byte(p.Name))
}

// DropFormerExclusions deletes all that KeepExclusions has stored.
func (tx *Tx) DropFormerExclusions() error {
	for _, key := range tx.keys([]byte{kindExclusions}) {
		if err := tx.drop(key); err != nil {
			return err
		}
	}
	return nil
}

// FormerSettings returns the settings that a pool or vault had when the owner removed it, if any.
func (tx *Tx) FormerSettings(id PolicyTarget) (task.Layer, error) {
	place, _, err := get[Place](tx, keyOf(kindFormerPlace, id.Appliance[:], []byte(id.Pool)))
	return place.Settings, err
}

// SetFormerSettings replaces the result of FormerSettings.
func (tx *Tx) SetFormerSettings(id PolicyTarget, settings task.Layer) error {
	return tx.putPlace(kindFormerPlace, id, settings)
}

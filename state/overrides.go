package state

import "slices"

// OverridesVersion is the format of the Overrides values that this release writes.
const OverridesVersion = 1

// Overrides records which settings of the policies' tasks the owner has overridden. The tasks keep the values.
// Like an AlertChannel, it is stored under the appliance's kind and shares no field number with Appliance.
type Overrides struct {
	Version uint32              `cbor:"290,keyasint,omitzero"`
	ByTask  map[string][]string `cbor:"291,keyasint,omitzero"` // the names of settings, as in package setting
}

// overridesPart follows kindAppliance in the key of the Overrides value.
const overridesPart = 0x14

// Overrides returns the stored value, or the zero value.
func (tx *Tx) Overrides() (Overrides, error) {
	found, err := list[Overrides](tx, []byte{kindAppliance, overridesPart})
	if len(found) == 0 {
		return Overrides{}, err
	}
	return found[0], err
}

// PutOverrides replaces the stored value.
func (tx *Tx) PutOverrides(o Overrides) error {
	o.Version = OverridesVersion
	return tx.put(o, kindAppliance, []byte{overridesPart})
}

// SetOverridden replaces the overridden settings of one task. It writes only if that is a change.
func (tx *Tx) SetOverridden(task string, settings []string) error {
	o, err := tx.Overrides()
	if err != nil || slices.Equal(o.ByTask[task], settings) {
		return err
	}
	o.Set(task, settings)
	return tx.PutOverrides(o)
}

// Set replaces the overridden settings of one task.
func (o *Overrides) Set(task string, settings []string) {
	if len(settings) == 0 {
		delete(o.ByTask, task)
		return
	}
	if o.ByTask == nil {
		o.ByTask = map[string][]string{}
	}
	o.ByTask[task] = settings
}

// moveOverrides follows the renaming of a task.
func (tx *Tx) moveOverrides(from, to string) error {
	o, err := tx.Overrides()
	if err != nil {
		return err
	}
	if err := tx.SetOverridden(to, o.ByTask[from]); err != nil {
		return err
	}
	return tx.SetOverridden(from, nil)
}

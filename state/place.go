package state

import (
	"btrmesh/state/task"
)

// PlaceVersion is the format of the Place values that this release writes.
const PlaceVersion = 1

// Place has the settings that the owner has given one pool or vault. They replace those of every policy that sends there.
type Place struct {
	Version  uint32       `cbor:"1,keyasint,omitzero"`
	ID       PolicyTarget `cbor:"2,keyasint,omitzero"` // it names the pool
	Settings task.Layer   `cbor:"3,keyasint,omitzero"`

	// PackedIgnore holds a long list of patterns while the place is encoded. It is empty otherwise.
	PackedIgnore string `cbor:"155,keyasint,omitzero"`
}

// Places returns the places that have settings of their own. See [Tx] for corrupt entries.
func (tx *Tx) Places() ([]Place, error) { return list[Place](tx, []byte{kindPlace}) }

// PlaceSettings returns the settings that a place has of its own, if any.
func (tx *Tx) PlaceSettings(id PolicyTarget) (task.Layer, error) {
	place, _, err := get[Place](tx, keyOf(kindPlace, id.Appliance[:], []byte(id.Pool)))
	return place.Settings, err
}

// SetPlaceSettings replaces the settings of a place, and so changes those of its tasks.
func (tx *Tx) SetPlaceSettings(id PolicyTarget, settings task.Layer) error {
	tx.noteTasks(func(t Task) bool { return t.Place() == id })
	return tx.putPlace(kindPlace, id, settings)
}

func (tx *Tx) putPlace(kind byte, id PolicyTarget, settings task.Layer) error {
	if settings.Keys == 0 {
		return tx.drop(keyOf(kind, id.Appliance[:], []byte(id.Pool)))
	}
	return tx.put(Place{Version: PlaceVersion, ID: id, Settings: settings}, kind, id.Appliance[:], []byte(id.Pool))
}

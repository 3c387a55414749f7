package state

import (
	"encoding/json"

	"btrmesh/internal/ignore"
)

// packValue returns the stored form of a value; see ignore.Stow.
func packValue(v any) (any, error) {
	switch v := v.(type) {
	case Task:
		err := ignore.Stow(&v.Ignore, &v.PackedIgnore)
		return v, err
	case Policy:
		err := ignore.Stow(&v.Settings.Ignore, &v.PackedIgnore)
		return v, err
	case Place:
		err := ignore.Stow(&v.Settings.Values.Ignore, &v.PackedIgnore)
		return v, err
	}
	return v, nil
}

// unpackValue reverses packValue for the value that v points to.
func unpackValue(v any) error {
	switch v := v.(type) {
	case *Task:
		return ignore.Unstow(&v.Ignore, &v.PackedIgnore)
	case *Policy:
		return ignore.Unstow(&v.Settings.Ignore, &v.PackedIgnore)
	case *Place:
		return ignore.Unstow(&v.Settings.Values.Ignore, &v.PackedIgnore)
	}
	return nil
}

// policyFields is a Policy without its JSON methods.
type policyFields Policy

// MarshalJSON returns the form for reports, vaults and backup disks.
func (p Policy) MarshalJSON() ([]byte, error) {
	if err := ignore.Stow(&p.Settings.Ignore, &p.PackedIgnore); err != nil {
		return nil, err
	}
	return json.Marshal(policyFields(p))
}

// UnmarshalJSON reverses MarshalJSON.
func (p *Policy) UnmarshalJSON(text []byte) error {
	if err := json.Unmarshal(text, (*policyFields)(p)); err != nil {
		return err
	}
	return ignore.Unstow(&p.Settings.Ignore, &p.PackedIgnore)
}

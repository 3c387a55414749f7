package task

import "reflect"

// Keys is a set of settings. Its bits are stored and reported, so they never change.
type Keys uint32

// The settings. Each stands for the fields of Settings that only change together.
const (
	KeyFrequency Keys = 1 << iota
	KeyKeepSource
	KeyKeepTarget
	KeyLimit
	KeyWindow
	KeyVerify
	KeyDelta
	KeyAway
	KeyWhenFull
	KeyKeepAtLeast
	KeyIgnore
	KeyIgnoreCaches

	AllKeys Keys = 1<<iota - 1
)

// Has reports whether k contains any setting of other.
func (k Keys) Has(other Keys) bool { return k&other != 0 }

// With returns k with or without the settings of other.
func (k Keys) With(other Keys, isIncluded bool) Keys {
	if isIncluded {
		return k | other
	}
	return k &^ other
}

// With returns s with the values that some settings have in from.
func (s Settings) With(keys Keys, from Settings) Settings {
	if keys.Has(KeyFrequency) {
		s.EverySeconds = from.EverySeconds
		s.Schedule = from.Schedule
	}
	if keys.Has(KeyKeepSource) {
		s.KeepSource = from.KeepSource
		s.KeepSourcePolicy = from.KeepSourcePolicy
	}
	if keys.Has(KeyKeepTarget) {
		s.KeepTarget = from.KeepTarget
	}
	if keys.Has(KeyLimit) {
		s.LimitBytesPerSecond = from.LimitBytesPerSecond
	}
	if keys.Has(KeyWindow) {
		s.Window = from.Window
		s.OutsideBytesPerSecond = from.OutsideBytesPerSecond
	}
	if keys.Has(KeyVerify) {
		s.VerifyEverySeconds = from.VerifyEverySeconds
	}
	if keys.Has(KeyDelta) {
		s.Delta = from.Delta
	}
	if keys.Has(KeyAway) {
		s.AwaySeconds = from.AwaySeconds
		s.AwayMode = from.AwayMode
	}
	if keys.Has(KeyWhenFull) {
		s.WhenFull = from.WhenFull
	}
	if keys.Has(KeyKeepAtLeast) {
		s.KeepAtLeast = from.KeepAtLeast
	}
	if keys.Has(KeyIgnore) {
		s.Ignore = from.Ignore
		s.IgnoreBindings = from.IgnoreBindings
	}
	if keys.Has(KeyIgnoreCaches) {
		s.IgnoreCaches = from.IgnoreCaches
	}
	return s
}

// Only returns some settings of s, and zero values for the others.
func (s Settings) Only(keys Keys) Settings { return Settings{}.With(keys, s) }

// Differences returns the settings that have other values in s than in other.
func (s Settings) Differences(other Settings) (keys Keys) {
	s.Delta = s.Delta.OrDefault()
	other.Delta = other.Delta.OrDefault()
	for key := Keys(1); key < AllKeys; key <<= 1 {
		keys = keys.With(key, s.Only(key) != other.Only(key))
	}
	return keys
}

// Layer is the part of the settings that a place or a single copy has of its own.
type Layer struct {
	Keys   Keys     `cbor:"1,keyasint,omitzero"`
	Values Settings `cbor:"2,keyasint,omitzero"` // zero apart from Keys
}

// Layer returns the layer that has some settings of s.
func (s Settings) Layer(keys Keys) Layer { return Layer{Keys: keys, Values: s.Only(keys)} }

// Over returns base with the settings of l.
func (l Layer) Over(base Settings) Settings { return base.With(l.Keys, l.Values) }

// Patch returns the patch that gives exactly the settings of l.
func (l Layer) Patch() Patch {
	var p Patch
	for field, change := range reflect.ValueOf(&p).Elem().Fields() {
		value := reflect.ValueOf(&l.Values).Elem().FieldByName(field.Name)
		if !value.IsValid() { // it edits a list
			continue
		}
		change.Set(value.Addr())
		if p.Keys()&^l.Keys != 0 {
			change.SetZero()
		}
	}
	return p
}

// Derive returns the settings of one copy. The most specific value wins.
func Derive(policy Settings, place, own Layer) Settings { return own.Over(place.Over(policy)) }

// Keys returns the settings that p gives.
func (p Patch) Keys() (keys Keys) {
	keys = keys.With(KeyFrequency, p.EverySeconds != nil || p.Schedule != nil)
	keys = keys.With(KeyKeepSource, p.KeepSource != nil || p.KeepSourcePolicy != nil)
	keys = keys.With(KeyKeepTarget, p.KeepTarget != nil)
	keys = keys.With(KeyLimit, p.LimitBytesPerSecond != nil)
	keys = keys.With(KeyWindow, p.Window != nil || p.OutsideBytesPerSecond != nil)
	keys = keys.With(KeyVerify, p.VerifyEverySeconds != nil)
	keys = keys.With(KeyDelta, p.Delta != nil)
	keys = keys.With(KeyAway, p.AwaySeconds != nil || p.AwayMode != nil)
	keys = keys.With(KeyWhenFull, p.WhenFull != nil)
	keys = keys.With(KeyKeepAtLeast, p.KeepAtLeast != nil)
	keys = keys.With(KeyIgnore, p.Ignore != nil || p.IgnoreBindings != nil || p.EditIgnore != nil)
	return keys.With(KeyIgnoreCaches, p.IgnoreCaches != nil)
}

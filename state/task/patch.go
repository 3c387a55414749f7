package task

import (
	"iter"
	"reflect"
)

// Patch is a change to Settings. Nil fields stay unchanged. Its JSON form is a merge patch.
type Patch struct {
	EverySeconds          *int64  `json:"every_seconds,omitempty"`
	VerifyEverySeconds    *int64  `json:"verify_every_seconds,omitempty"`
	KeepSource            *int64  `json:"keep_source,omitempty"`
	KeepTarget            *string `json:"keep_target,omitempty"`
	LimitBytesPerSecond   *int64  `json:"limit_bytes_per_second,omitempty"`
	Window                *string `json:"window,omitempty"`
	OutsideBytesPerSecond *int64  `json:"outside_bytes_per_second,omitempty"`
	Schedule              *string `json:"schedule,omitempty"`
	KeepSourcePolicy      *string `json:"keep_source_policy,omitempty"`

	Delta       *DeltaMode `json:"delta,omitempty"`
	AwaySeconds *int64     `json:"away_seconds,omitempty"`
	AwayMode    *AwayMode  `json:"away_mode,omitempty"`
	WhenFull    *WhenFull  `json:"when_full,omitempty"`
	KeepAtLeast *string    `json:"keep_at_least,omitempty"`

	Ignore         *string `json:"ignore,omitempty"`
	IgnoreCaches   *bool   `json:"ignore_caches,omitempty"`
	IgnoreBindings *string `json:"ignore_bindings,omitempty"`

	// EditIgnore changes the patterns that the settings have after the other fields.
	EditIgnore *IgnoreEdit `json:"edit_ignore,omitempty"`
}

// fields yields each field of p that replaces a value, with the field of s that has the same name.
func (p *Patch) fields(s *Settings) iter.Seq2[reflect.Value, reflect.Value] {
	return func(yield func(change, setting reflect.Value) bool) {
		for field, change := range reflect.ValueOf(p).Elem().Fields() {
			setting := reflect.ValueOf(s).Elem().FieldByName(field.Name)
			if setting.IsValid() && !yield(change, setting) {
				return
			}
		}
	}
}

// Apply returns s with the changes in p. An interval replaces a schedule, and a count of source
// snapshots replaces a policy. A time away resets its mode, and other patterns their bindings. It does not validate the result.
func (p Patch) Apply(s Settings) Settings {
	if p.EverySeconds != nil {
		s.Schedule = ""
	}
	if p.KeepSource != nil {
		s.KeepSourcePolicy = ""
	}
	if p.AwaySeconds != nil {
		s.AwayMode = ""
	}
	if p.Ignore != nil && *p.Ignore != s.Ignore {
		s.IgnoreBindings = ""
	}
	if p.Delta != nil && p.Delta.OrDefault() == s.Delta.OrDefault() {
		p.Delta = nil
	}
	for change, setting := range p.fields(&s) {
		if !change.IsNil() {
			setting.Set(change.Elem())
		}
	}
	if p.EditIgnore != nil {
		s = p.EditIgnore.apply(s)
	}
	return s
}

// Changing returns p without the fields that s already has. A window stays with its rate limit.
func (p Patch) Changing(s Settings) Patch {
	given := p
	want := p.Apply(s)
	p.EditIgnore = nil
	if p.Apply(s) != want {
		p.EditIgnore = given.EditIgnore
	}
	for change := range p.fields(&s) {
		before := reflect.ValueOf(change.Interface())
		change.SetZero()
		if p.Apply(s) != want {
			change.Set(before)
		}
	}
	if p.Window != nil || p.OutsideBytesPerSecond != nil {
		p.Window = given.Window
		p.OutsideBytesPerSecond = given.OutsideBytesPerSecond
	}
	return p
}

// Patch returns the patch that sets the fields of s that are not zero.
func (s Settings) Patch() Patch { return s.FullPatch().Changing(Settings{}) }

// FullPatch returns the patch that turns any settings into s.
func (s Settings) FullPatch() Patch {
	var p Patch
	for change, setting := range p.fields(&s) {
		change.Set(setting.Addr())
	}
	return p
}

// DisablesVerify reports whether p turns scheduled verification off.
func (p Patch) DisablesVerify() bool {
	return p.VerifyEverySeconds != nil && *p.VerifyEverySeconds == 0
}

package task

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

	Delta *DeltaMode `json:"delta,omitempty"`
}

// Apply returns s with the changes in p. An interval replaces a schedule, and a count of source
// snapshots replaces a policy. It does not validate the result.
func (p Patch) Apply(s Settings) Settings {
	if p.EverySeconds != nil {
		s.EverySeconds, s.Schedule = *p.EverySeconds, ""
	}
	if p.KeepSource != nil {
		s.KeepSource, s.KeepSourcePolicy = *p.KeepSource, ""
	}
	set(&s.Schedule, p.Schedule)
	set(&s.KeepSourcePolicy, p.KeepSourcePolicy)
	set(&s.VerifyEverySeconds, p.VerifyEverySeconds)
	set(&s.KeepTarget, p.KeepTarget)
	set(&s.LimitBytesPerSecond, p.LimitBytesPerSecond)
	set(&s.Window, p.Window)
	set(&s.OutsideBytesPerSecond, p.OutsideBytesPerSecond)
	if p.Delta != nil && p.Delta.OrDefault() != s.Delta.OrDefault() {
		s.Delta = *p.Delta
	}
	return s
}

// Changing returns p without the fields that s already has.
func (p Patch) Changing(s Settings) Patch {
	if s.Schedule == "" {
		omitIfEqual(&p.EverySeconds, s.EverySeconds)
	}
	if s.KeepSourcePolicy == "" {
		omitIfEqual(&p.KeepSource, s.KeepSource)
	}
	if after := p.Apply(s); after.Window == s.Window && after.OutsideBytesPerSecond == s.OutsideBytesPerSecond {
		p.Window, p.OutsideBytesPerSecond = nil, nil
	}
	omitIfEqual(&p.Schedule, s.Schedule)
	omitIfEqual(&p.KeepSourcePolicy, s.KeepSourcePolicy)
	omitIfEqual(&p.VerifyEverySeconds, s.VerifyEverySeconds)
	omitIfEqual(&p.KeepTarget, s.KeepTarget)
	omitIfEqual(&p.LimitBytesPerSecond, s.LimitBytesPerSecond)
	omitIfEqual(&p.Delta, s.Delta.OrDefault())
	return p
}

func omitIfEqual[T comparable](field **T, current T) {
	if *field != nil && **field == current {
		*field = nil
	}
}

// Patch returns the patch that sets the fields of s that are not zero.
func (s Settings) Patch() Patch {
	return Patch{
		&s.EverySeconds, &s.VerifyEverySeconds, &s.KeepSource, &s.KeepTarget, &s.LimitBytesPerSecond, &s.Window,
		&s.OutsideBytesPerSecond, &s.Schedule, &s.KeepSourcePolicy, new(s.Delta.OrDefault()),
	}.Changing(Settings{})
}

// DisablesVerify reports whether p turns scheduled verification off.
func (p Patch) DisablesVerify() bool {
	return p.VerifyEverySeconds != nil && *p.VerifyEverySeconds == 0
}

func set[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

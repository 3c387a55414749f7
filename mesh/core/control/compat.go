package control

import (
	"bytes"
	"encoding/json"
	"errors"
	"time"
)

// This file keeps the JSON fields of release 999400e. They are derived from the current fields during
// encoding, so they are also present for data that came from a peer running another release.
//
// A type with a custom encoding has a jsonForm method. The compatibility test reads its result type.

// These types have the fields of their originals but not the methods, so encoding them does not recurse.
type (
	runFields          Run
	statusFields       Status
	memberChangeFields MemberChange
	editTaskFields     EditTask
)

type runJSON struct {
	runFields
	At          time.Time `json:"at,omitzero"`
	State       State     `json:"state,omitempty"`
	Source      string    `json:"source,omitempty"`
	Target      string    `json:"target,omitempty"`
	TargetPool  string    `json:"target_pool,omitempty"`
	StreamBytes int64     `json:"stream_bytes"`
	Progress    *runJSON  `json:"progress,omitempty"` // a copy of the run while it is running

	// Sending side only.
	Streams *Streams `json:"streams,omitempty"`

	// Receiving side only.
	Replica      string    `json:"replica,omitempty"`
	ReceivedAt   time.Time `json:"received_at,omitzero"`
	WrittenBytes *int64    `json:"written_bytes,omitempty"`
}

// MarshalJSON encodes the run together with its derived fields.
func (r Run) MarshalJSON() ([]byte, error) { return json.Marshal(r.jsonForm()) }

func (r Run) jsonForm() runJSON {
	j := runJSON{
		runFields: runFields(r), At: r.Ended, State: r.state(),
		Source: r.Appliance, Target: r.Peer, TargetPool: r.Pool, StreamBytes: r.StreamBytes,
	}
	if r.Side == ReceiveSide {
		j.Source, j.Target = r.Peer, r.Appliance
		j.Replica, j.ReceivedAt, j.WrittenBytes = r.Share+"@"+r.Peer, r.Ended, &r.StreamBytes
	}
	if r.Result == ResultRunning {
		j.Progress = new(j)
	}
	if r.Side == SendSide && (r.DataBytes > 0 || r.Lanes > 0) {
		j.Streams = r.Streams()
	}
	return j
}

func (r Run) state() State {
	switch {
	case r.Result == ResultUnchanged:
		return StateOK
	case r.Result.Final():
		return State(r.Result)
	case r.Started.IsZero(), r.Reason != "":
		return StateWaiting
	case r.Side == ReceiveSide:
		return StateReceiving
	}
	return StateSending
}

type handoverJSON struct {
	runJSON
	Caveat  string      `json:"caveat,omitempty"`
	Begun   bool        `json:"begun,omitempty"`
	Waiting string      `json:"waiting,omitempty"`
	Step    string      `json:"step,omitempty"`
	Done    *TaskChange `json:"done,omitempty"`
}

// MarshalJSON encodes the progress with the fields of its run, which task handover --json has always printed.
func (h Handover) MarshalJSON() ([]byte, error) { return json.Marshal(h.jsonForm()) }

func (h Handover) jsonForm() handoverJSON {
	return handoverJSON{h.Run.jsonForm(), h.Caveat, h.Begun, h.Waiting, h.Step, h.Done}
}

type statusJSON struct {
	statusFields
	Twins []Duplicate `json:"twins,omitempty"`
}

// MarshalJSON encodes the status and repeats Duplicates as "twins".
func (s Status) MarshalJSON() ([]byte, error) { return json.Marshal(s.jsonForm()) }

func (s Status) jsonForm() statusJSON { return statusJSON{statusFields(s), s.Duplicates} }

type memberChangeJSON struct {
	memberChangeFields
	Twin bool `json:"twin,omitempty"`
}

// MarshalJSON encodes the change and repeats Duplicate as "twin".
func (c MemberChange) MarshalJSON() ([]byte, error) { return json.Marshal(c.jsonForm()) }

func (c MemberChange) jsonForm() memberChangeJSON {
	return memberChangeJSON{memberChangeFields(c), c.Duplicate}
}

type editTaskJSON struct {
	editTaskFields
	topLevelSettings
}

// topLevelSettings are the settings that an edit request may give outside "set".
type topLevelSettings struct {
	EverySeconds          *int64  `json:"every_seconds,omitempty"`
	KeepSource            *int64  `json:"keep_source,omitempty"`
	KeepTarget            *string `json:"keep_target,omitempty"`
	LimitBytesPerSecond   *int64  `json:"limit_bytes_per_second,omitempty"`
	Window                *string `json:"window,omitempty"`
	OutsideBytesPerSecond *int64  `json:"outside_bytes_per_second,omitempty"`
}

func (e *EditTask) jsonForm() editTaskJSON { return editTaskJSON{editTaskFields: editTaskFields(*e)} }

// UnmarshalJSON decodes a request and moves top-level settings into Set. A top-level window replaces the
// rate outside the window too. Unknown fields are an error.
func (e *EditTask) UnmarshalJSON(data []byte) error {
	body := e.jsonForm()
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&body); err != nil {
		return err
	}
	*e = EditTask(body.editTaskFields)
	settings := body.topLevelSettings
	if settings == (topLevelSettings{}) {
		return nil
	}
	if len(e.Set) > 0 {
		return errors.New(`give settings either inside "set" or at the top level, not both`)
	}
	if settings.Window != nil && settings.OutsideBytesPerSecond == nil {
		settings.OutsideBytesPerSecond = new(int64)
	}
	var err error
	e.Set, err = json.Marshal(settings)
	return err
}

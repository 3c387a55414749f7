package control

import (
	"encoding/json"
	"fmt"
	"reflect"
	"time"

	"btrmesh/internal/problem"
)

// Schema is the version of the JSON format.
const Schema = 1

// kindError is the kind of an object that holds an Error.
const kindError = "error"

// Head holds the fields common to all responses.
type Head struct {
	Schema    int               `json:"schema"`
	Kind      string            `json:"kind"`
	Appliance string            `json:"appliance,omitempty"` // the responding appliance
	Time      time.Time         `json:"time"`                // UTC; ages are relative to it
	DryRun    bool              `json:"dry_run,omitempty"`
	Silent    []problem.Silence `json:"silent,omitempty"` // appliances that did not answer a mesh-wide query
}

// NewHead returns a response header with now truncated to seconds.
func NewHead(kind, appliance string, now time.Time) Head {
	return Head{Schema: Schema, Kind: kind, Appliance: appliance, Time: now.UTC().Truncate(time.Second)}
}

// Encode returns one line of JSON: head with v as item, or, for a slice, as
// items.
func Encode(h Head, v any) ([]byte, error) {
	object := struct {
		Head
		Item  any `json:"item,omitempty"`
		Items any `json:"items,omitempty"`
	}{Head: h, Item: v}
	if isList(v) {
		object.Item, object.Items = nil, v
		if reflect.ValueOf(v).IsNil() { // a list without items is []
			object.Items = []struct{}{}
		}
	}
	line, err := json.Marshal(object)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", h.Kind, err)
	}
	return append(line, '\n'), nil
}

// Answer is a decoded response. Value holds its item or items. Raw is the original line, including any fields
// unknown to this version.
type Answer[T any] struct {
	Head
	Value T
	Raw   []byte
}

// parse decodes one object, which may be an error of the API.
func parse[T any](raw []byte) (Answer[T], error) {
	a := Answer[T]{Raw: raw}
	var object struct {
		Head
		Item  json.RawMessage `json:"item"`
		Items json.RawMessage `json:"items"`
	}
	if err := json.Unmarshal(raw, &object); err != nil {
		return a, fmt.Errorf("parse answer: %w", err)
	}
	if object.Kind == kindError {
		e := new(problem.Error)
		if err := json.Unmarshal(raw, e); err != nil {
			return a, fmt.Errorf("parse error: %w", err)
		}
		if e.Exit <= 0 || e.Exit > 255 {
			e.Exit = problem.ExitFailure
		}
		return a, e
	}
	if object.Schema != Schema {
		return a, fmt.Errorf("parse answer: schema is %d, want %d", object.Schema, Schema)
	}
	a.Head = object.Head
	value := object.Item
	if isList(a.Value) {
		value = object.Items
	}
	if len(value) == 0 {
		return a, fmt.Errorf("parse answer: %s without content", object.Kind)
	}
	if err := json.Unmarshal(value, &a.Value); err != nil {
		return a, fmt.Errorf("parse answer: %s: %w", object.Kind, err)
	}
	return a, nil
}

// EncodeError returns e as one line of JSON of kind "error".
func EncodeError(e *problem.Error) []byte {
	line, err := json.Marshal(struct {
		Schema int    `json:"schema"`
		Kind   string `json:"kind"`
		*problem.Error
	}{Schema, kindError, e})
	if err != nil { // strings and integers always marshal
		panic("control: marshal error: " + err.Error()) //nolint:forbidigo // unreachable
	}
	return append(line, '\n')
}

package control

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// Schema is the version of the JSON format.
const Schema = 1

// kindError is the kind of an object that holds an Error.
const kindError = "error"

// Head holds the fields common to all responses.
type Head struct {
	Schema    int       `json:"schema"`
	Kind      string    `json:"kind"`
	Appliance string    `json:"appliance,omitempty"` // the responding appliance
	Time      time.Time `json:"time"`                // UTC; ages are relative to it
	DryRun    bool      `json:"dry_run,omitempty"`
	Silent    []Silence `json:"silent,omitempty"` // appliances that did not answer a mesh-wide query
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
		e := new(Error)
		if err := json.Unmarshal(raw, e); err != nil {
			return a, fmt.Errorf("parse error: %w", err)
		}
		if e.Exit <= 0 || e.Exit > 255 {
			e.Exit = ExitFailure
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

// Silence records an unreachable appliance or an unreadable pool in the response to a mesh-wide query.
type Silence struct {
	Appliance string    `json:"appliance"`
	Pool      string    `json:"pool,omitempty"`    // empty: the whole appliance
	Reason    string    `json:"reason,omitempty"`  // "offline", "no answer within 2s"
	AsOf      time.Time `json:"as_of,omitzero"`    // time of the cached data shown; zero if there is none
	RetryAt   time.Time `json:"retry_at,omitzero"` // when the lock that blocks a vault expires; only in the plan of a recovery
	Hint      string    `json:"hint,omitempty"`    // removes that lock earlier

	// Incomplete is set by the file routes if the place may have snapshots that would change the answer.
	Incomplete bool `json:"incomplete,omitempty"`
}

// silencesKey is the context key of an answer's silences.
type silencesKey struct{}

// silences collects the Silence values of one response. It is safe for concurrent use.
type silences struct {
	mu   sync.Mutex
	list []Silence
}

// WithSilences returns a context for NoteSilence and a function that returns the recorded values.
func WithSilences(ctx context.Context) (context.Context, func() []Silence) {
	s := new(silences)
	return context.WithValue(ctx, silencesKey{}, s), s.all
}

// NoteSilence adds one to the header of the response being built under ctx. It is safe for concurrent use. It
// does nothing unless ctx derives from WithSilences, as a handler's context does.
func NoteSilence(ctx context.Context, one Silence) {
	s, ok := ctx.Value(silencesKey{}).(*silences)
	if !ok {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, one)
	for i, other := range s.list { // only the first entry of a place is reported
		if one.Incomplete && other.Appliance == one.Appliance && other.Pool == one.Pool {
			s.list[i].Incomplete = true
		}
	}
}

// all returns the recorded values, sorted and deduplicated by appliance and pool.
func (s *silences) all() []Silence {
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.SortStableFunc(s.list, func(a, b Silence) int {
		return cmp.Or(strings.Compare(a.Appliance, b.Appliance), strings.Compare(a.Pool, b.Pool))
	})
	s.list = slices.CompactFunc(s.list, func(a, b Silence) bool { return a.Appliance == b.Appliance && a.Pool == b.Pool })
	return slices.Clone(s.list)
}

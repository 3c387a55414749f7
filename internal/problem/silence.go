package problem

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Silence records an unreachable appliance or an unreadable pool in the response to a mesh-wide query.
type Silence struct {
	Appliance string      `json:"appliance"`
	Pool      string      `json:"pool,omitempty"`    // empty: the whole appliance
	Reason    phrase.Text `json:"reason,omitempty"`  // "offline", "no answer within 2s"
	AsOf      time.Time   `json:"as_of,omitzero"`    // time of the cached data shown; zero if there is none
	RetryAt   time.Time   `json:"retry_at,omitzero"` // when the lock that blocks a vault expires; only in the plan of a recovery
	Hint      hint.Hint   `json:"hint,omitzero"`     // ends the gap

	// Incomplete is set by the file routes if the place may have snapshots that would change the answer.
	Incomplete bool `json:"incomplete,omitempty"`
	// Away takes the place of Incomplete if the place is away on purpose. Only an empty list then counts as incomplete.
	Away bool `json:"away,omitempty"`
}

// Equal reports whether s and other describe the same gap.
func (s Silence) Equal(other Silence) bool { return reflect.DeepEqual(s, other) }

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
		if other.Appliance == one.Appliance && other.Pool == one.Pool {
			s.list[i].Incomplete = other.Incomplete || one.Incomplete
			s.list[i].Away = other.Away || one.Away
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

package form

import (
	"crypto/rand"
	"net/url"
	"sync/atomic"
	"time"
)

// keptFor limits how long the secrets of a failed form stay in memory.
const keptFor = 30 * time.Minute

// keptSecrets holds the secrets of the last form that failed, because no page may repeat them. The page has a checkbox
// for each, with the token as its value.
type keptSecrets struct {
	token  string
	values map[string]string // by field
}

// Secrets keeps the secrets of one browser's last failed form. The zero value is empty. It is safe for concurrent use.
type Secrets struct{ last atomic.Pointer[keptSecrets] }

// Restore replaces those checkboxes in values with the secrets, unless new ones were typed.
func (s *Secrets) Restore(values url.Values, fields []*Field) {
	kept := s.last.Load()
	for _, f := range fields {
		checkbox := "keep-typed-" + f.Name
		if kept != nil && f.SurvivesError && values.Get(checkbox) == kept.token && values.Get(f.Name) == "" {
			values.Set(f.Name, kept.values[f.Name])
		}
		values.Del(checkbox)
	}
}

// Keep stores the secrets of a form that is shown again.
func (s *Secrets) Keep(fields []*Field) {
	kept := &keptSecrets{token: rand.Text(), values: map[string]string{}}
	for _, f := range fields {
		if f.SurvivesError && f.Value != f.Shown() {
			kept.values[f.Name] = f.Value
			f.KeptAs = kept.token
		}
	}
	if len(kept.values) > 0 {
		s.last.Store(kept)
		time.AfterFunc(keptFor, func() { s.last.CompareAndSwap(kept, nil) })
	}
}

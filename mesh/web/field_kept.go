package web

import (
	"crypto/rand"
	"net/url"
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

// restoreSecrets replaces those checkboxes in values with the secrets, unless new ones were typed.
func (s *session) restoreSecrets(values url.Values, fields []*field) {
	kept := s.secrets.Load()
	for _, f := range fields {
		checkbox := "keep-typed-" + f.Name
		if kept != nil && f.survivesError && values.Get(checkbox) == kept.token && values.Get(f.Name) == "" {
			values.Set(f.Name, kept.values[f.Name])
		}
		values.Del(checkbox)
	}
}

// keepSecrets stores the secrets of a form that is shown again.
func (s *session) keepSecrets(fields []*field) {
	kept := &keptSecrets{token: rand.Text(), values: map[string]string{}}
	for _, f := range fields {
		if f.survivesError && f.Value != f.Shown() {
			kept.values[f.Name] = f.Value
			f.KeptAs = kept.token
		}
	}
	if len(kept.values) > 0 {
		s.secrets.Store(kept)
		time.AfterFunc(keptFor, func() { s.secrets.CompareAndSwap(kept, nil) })
	}
}

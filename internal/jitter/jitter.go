// Package jitter spreads out retries. It derives its numbers from identifiers, so appliances and tasks
// differ from each other, while a simulation with the same keys repeats its delays. The numbers are predictable.
package jitter

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// Source is a sequence of numbers. It is safe for concurrent use.
type Source struct {
	mu     sync.Mutex
	random *rand.Rand
}

// New returns the sequence that belongs to the printed form of the identifiers.
func New(identifiers ...any) *Source {
	seed := sha256.Sum256(fmt.Appendln(nil, identifiers...))
	return &Source{random: rand.New(rand.NewChaCha8(seed))}
}

// Fraction returns the next number, which is in [0,1).
func (s *Source) Fraction() float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.random.Float64()
}

// UpTo returns the next fraction of d.
func (s *Source) UpTo(d time.Duration) time.Duration { return time.Duration(s.Fraction() * float64(d)) }

// Package view converts stored records and assessments to the types of the local API.
package view

import (
	"fmt"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/internal/inventory"
)

// Service renders the state of an appliance. It reads no pool and asks no peer.
type Service struct {
	*env.Env
	Inventory *inventory.Service
}

// Condition returns a condition with a formatted text.
func Condition(code, subject, level string, hints []string, text string, args ...any) control.Condition {
	return control.Condition{Code: code, Subject: subject, Level: level, Text: fmt.Sprintf(text, args...), Hints: hints}
}

// Bytes converts a size for JSON.
func Bytes(n uint64) *int64 { return new(int64(min(n, 1<<62))) }

// UnlessZero converts a limit for JSON; 0 becomes nil.
func UnlessZero(n uint64) *int64 {
	if n == 0 {
		return nil
	}
	return Bytes(n)
}

// Package warncode declares the codes of warnings and notices, with their levels and meanings. Codes are stable, so monitors may match
// on them. The check that finds a condition writes its sentence and chooses its hints.
package warncode

import (
	"slices"
	"strings"
)

// The levels of a warning.
const (
	Note     = "note"
	Degraded = "degraded"
	Critical = "critical"
)

// Declaration describes the warnings that have one code.
type Declaration struct {
	Code    string
	Meaning string   // for the reference
	Levels  []string // the usual one first
}

// declarations is complete once the package is initialised.
var declarations []Declaration

func declare(code, meaning string, levels ...string) string {
	declarations = append(declarations, Declaration{code, meaning, levels})
	return code
}

// Declarations returns all codes in alphabetical order, except those of [RefusedTask].
func Declarations() []Declaration {
	return slices.SortedFunc(slices.Values(declarations), func(a, b Declaration) int { return strings.Compare(a.Code, b.Code) })
}

// LevelOf returns the usual level of a code, or "" if it is not declared.
func LevelOf(code string) string {
	for _, d := range declarations {
		if d.Code == code {
			return d.Levels[0]
		}
	}
	return ""
}

// RefusedTask returns the code for a task that is refused with an error code.
func RefusedTask(errorCode string) string { return "task." + errorCode }

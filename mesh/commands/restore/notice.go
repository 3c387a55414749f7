package restore

import (
	"errors"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// Reason returns the problem of a share as one line.
func Reason(trouble error) phrase.Text {
	e, isExplained := errors.AsType[*problem.Error](trouble)
	if !isExplained {
		return phrase.Cause(trouble)
	}
	return phrase.Join(append([]phrase.Text{e.Msg.Clause()}, e.Facts...), "; ")
}

package runs

import (
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/state"
)

// withStoredText gives an explanation the finished text that release 999400e stored in place of the arguments, and the
// finished hints that releases up to 1.3.0 stored among them.
func withStoredText(explained *problem.Error, rec state.Run) *problem.Error {
	if rec.Message != "" && len(rec.Args) == 0 {
		explained.Msg = phrase.Of(rec.Message)
		explained.Facts = nil
		explained.Hints = hint.Texts(rec.Hints...)
	}
	if cures := rec.Args["cures"]; cures != "" {
		return explained.Hint(hint.Texts(strings.Split(cures, "\n")...)...)
	}
	return explained
}

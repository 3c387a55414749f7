package runs

import (
	"btrmesh/internal/problem"
	"btrmesh/state"
)

// withStoredText gives an explanation the finished text that release 999400e stored in place of the arguments.
func withStoredText(explained *problem.Error, rec state.Run) *problem.Error {
	if rec.Message != "" && len(rec.Args) == 0 {
		explained.Msg = rec.Message
		explained.Facts = nil
		explained.Hints = rec.Hints
	}
	return explained
}

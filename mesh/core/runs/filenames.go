package runs

import (
	"maps"
	"regexp"

	"btrmesh/internal/problem"
	"btrmesh/state"
)

// quotedPath matches a path in the text of an error, where it is always quoted. A text that was cut short lacks the closing quote.
var quotedPath = regexp.MustCompile(`"(?:[^"\\]|\\.)*"?`)

// withoutPaths returns the text of an error without the names of files.
func withoutPaths(text string) string { return quotedPath.ReplaceAllLiteralString(text, "(a file)") }

// ToldOf explains why a run did not succeed. The result is empty if the run has no error code. It names no file, so it
// may go to logs, alerts and other members.
func ToldOf(rec state.Run) *problem.Error {
	rec.Message = withoutPaths(rec.Message)
	rec.Args = maps.Clone(rec.Args)
	if rec.Args["unreadable"] != "" {
		rec.Args = map[string]string{"unreadable_in": rec.Args["share"], "task": rec.Task}
	}
	if why := rec.Args["why"]; why != "" {
		rec.Args["why"] = withoutPaths(why)
	}
	if text := rec.Args["text"]; text != "" && rec.Code == problem.CodeInternal {
		rec.Args["text"] = withoutPaths(text)
	}
	return ToldWithFileNames(rec)
}

// ToldWithFileNames is like ToldOf, for the administrators of this appliance.
func ToldWithFileNames(rec state.Run) *problem.Error {
	if rec.Code == "" {
		return new(problem.Error)
	}
	return withStoredText(problem.Explain(rec.Code, rec.Args).Hint(rec.Advice...), rec)
}

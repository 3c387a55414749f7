package fail

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// AmbiguousName reports that a name matches several things of one kind.
func AmbiguousName(name, kind string, found []string) *problem.Error {
	return problem.Fail(problem.CodeAmbiguous, "name", name, "kind", kind, "found", found)
}

// AmbiguousShare reports that several pools have a share of this name.
func AmbiguousShare(share string, found []string) *problem.Error {
	return problem.Fail(problem.CodeAmbiguous, "share", share, "found", found)
}

// BadAddress reports an address that is not HOST[:PORT].
func BadAddress(address string) *problem.Error {
	return problem.Fail(problem.CodeBadAddress, "address", address)
}

// BadInterval reports an unreadable --every.
func BadInterval(text string) *problem.Error {
	return problem.Fail(problem.CodeBadFrequency, "text", text)
}

// IntervalTooShort reports an interval, in seconds, below the minimum.
func IntervalTooShort(every int64) *problem.Error {
	return problem.Fail(problem.CodeFrequencyTooSmall, "every", every)
}

// BadLanes reports an unknown transport for data connections.
func BadLanes(lanes string) *problem.Error {
	return problem.Fail(problem.CodeBadLanes, "lanes", lanes)
}

// BadName reports an invalid name. kind includes its article, and cause may be nil.
func BadName(kind, name string, cause error, fix hint.Hint) *problem.Error {
	return problem.Fail(problem.CodeBadName, "kind", kind, "name", name, "why", cause).Hint(fix)
}

// BadRate reports an invalid value for the rate limit named what.
func BadRate(what phrase.Text, text string) *problem.Error {
	return problem.Fail(problem.CodeBadRate, "what", what, "text", text)
}

// BadWindow reports an unreadable --window.
func BadWindow(window, reason string) *problem.Error {
	return problem.Fail(problem.CodeBadWindow, "window", window, "why", reason)
}

// NeedsYes reports that a command cannot ask for confirmation.
func NeedsYes(command string) *problem.Error {
	return problem.Fail(problem.CodeNeedsYes, "command", command)
}

// NotConfirmed reports that the user typed something other than want.
func NotConfirmed(want string) *problem.Error {
	return problem.Fail(problem.CodeNotConfirmed, "want", want)
}

// NoSuchRequest reports an unknown route.
func NoSuchRequest(request string) *problem.Error {
	return problem.Fail(problem.CodeNoSuchRequest, "request", request)
}

// NoTaskDelete reports an attempt to delete a task.
func NoTaskDelete(task string) *problem.Error {
	return problem.Fail(problem.CodeNoTaskDelete, "task", task)
}

// UnknownCommand reports an unknown command. near is a similar one, if any.
func UnknownCommand(command, near string, fix hint.Hint) *problem.Error {
	return problem.Fail(problem.CodeUnknownCommand, "command", command, "near", near).Hint(fix)
}

// UnknownFlag reports an unknown flag. near is a similar one, if any.
func UnknownFlag(command, flag, near string, fix hint.Hint) *problem.Error {
	return problem.Fail(problem.CodeUnknownFlag, "command", command, "flag", flag, "near", near).Hint(fix)
}

package fail

import (
	"errors"
	"io/fs"

	"btrmesh/internal/machine/container"
	"btrmesh/internal/problem"
)

// NotPersistent reports that a file would not outlast the container. what is a phrase such as "a vault".
func NotPersistent(what, path string, why error) *problem.Error {
	return problem.Errorf(problem.CodeBadDestination, "cannot put %s at %s: %v.", what, path, why).
		Fact("use a directory on a disk of the host, and list it under volumes in compose.yaml")
}

// Unreadable completes the error about a file that a command could not open. cause is the error of that attempt.
func Unreadable(e *problem.Error, cause error) *problem.Error {
	if !container.IsInside() || !errors.Is(cause, fs.ErrNotExist) {
		return e
	}
	return e.Fact("the container sees only the directories under volumes in compose.yaml, and not the host's current directory").
		Fact("put the file into one of them, such as /etc/btrmesh, and give its absolute path")
}

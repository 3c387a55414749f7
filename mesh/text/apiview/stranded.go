package apiview

import (
	"path"

	"btrmesh/internal/hint"
)

// MoveBackHints returns the commands that move parts from the directory old to successor. It returns nothing if either is
// empty, as for a share that is not mounted. mv -T replaces only an empty directory.
func MoveBackHints(old, successor string, parts ...string) (hints hint.List) {
	if old == "" || successor == "" {
		return nil
	}
	for _, part := range parts {
		to := path.Join(successor, part)
		command := hint.Shell("sudo mv -T %s %s", path.Join(old, part), to)
		if path.Dir(part) != "." {
			command = hint.Shell("sudo mkdir -p", path.Dir(to)).Then(command)
		}
		hints = append(hints, command.Intro("to move it back"))
	}
	return hints
}

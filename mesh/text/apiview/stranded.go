package apiview

import (
	"path"

	"btrmesh/internal/shell"
)

// MoveBackHints returns the commands that move parts from the directory old to successor. It returns nothing if either is
// empty, as for a share that is not mounted. mv -T replaces only an empty directory.
func MoveBackHints(old, successor string, parts ...string) (hints []string) {
	if old == "" || successor == "" {
		return nil
	}
	for _, part := range parts {
		to := path.Join(successor, part)
		command := shell.Command("sudo mv -T %s %s", path.Join(old, part), to)
		if path.Dir(part) != "." {
			command = shell.Command("sudo mkdir -p %s && ", path.Dir(to)) + command
		}
		hints = append(hints, "to move it back: "+command)
	}
	return hints
}

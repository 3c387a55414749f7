package spelling

import (
	"os"
	"path"
	"strings"
)

// OnDisk returns a relative path with each name in the form that exists below dir. It prefers the given form.
func OnDisk(dir, rel string) string {
	if Compose(rel) == Decompose(rel) {
		return rel
	}
	names := strings.Split(rel, "/")
	for i, name := range names {
		for _, form := range []string{name, Compose(name), Decompose(name)} {
			if _, err := os.Lstat(path.Join(dir, form)); err == nil {
				names[i] = form
				break
			}
		}
		dir = path.Join(dir, names[i])
	}
	return strings.Join(names, "/")
}

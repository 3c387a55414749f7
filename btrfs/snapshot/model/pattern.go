package model

import (
	"path"

	"btrmesh/internal/spelling"
)

// MatchesShare reports whether a pattern matches the name of a share, or that of a share or directory around it. A
// pattern may begin with POOL: and has the syntax of path.Match. The Unicode form of a name does not matter.
func MatchesShare(patterns []string, pool, share string) bool {
	if len(patterns) == 0 {
		return false
	}
	pool = spelling.Compose(pool)
	for name := spelling.Compose(share); name != "." && name != "/"; name = path.Dir(name) {
		for _, pattern := range patterns {
			pattern = spelling.Compose(pattern)
			plain, _ := path.Match(pattern, name) // patterns are validated before they are stored
			inPool, _ := path.Match(pattern, pool+":"+name)
			if plain || inPool {
				return true
			}
		}
	}
	return false
}

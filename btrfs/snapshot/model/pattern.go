package model

import "path"

// MatchesShare reports whether a pattern matches the name of a share, or that of a share or directory around it. A
// pattern may begin with POOL: and has the syntax of path.Match.
func MatchesShare(patterns []string, pool, share string) bool {
	for name := share; name != "." && name != "/"; name = path.Dir(name) {
		for _, pattern := range patterns {
			plain, _ := path.Match(pattern, name) // patterns are validated before they are stored
			inPool, _ := path.Match(pattern, pool+":"+name)
			if plain || inPool {
				return true
			}
		}
	}
	return false
}

// Package rockstor holds the rules for names that Rockstor can handle. Rockstor reads the subvolumes of a pool from the
// text of "btrfs subvolume list", and one path that it misreads ends its start-up before it has mounted its shares.
package rockstor

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// CanParse reports whether Rockstor reads the path of a subvolume in a data pool correctly. It decodes the listing as
// UTF-8, splits it at white space, and drops the first "@/" of each path.
func CanParse(path string) bool {
	return utf8.ValidString(path) && !strings.ContainsFunc(path, isSeparator) && !strings.Contains(path, "@/")
}

// isSeparator includes all control characters: Python splits at some of them, and btrfs-progs may escape them.
func isSeparator(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }

// EscapeDir returns the name of a directory with %XX for each byte that would keep Rockstor from parsing the paths
// below it. Distinct names stay distinct if their own percent signs are escaped already.
func EscapeDir(name string) string {
	var b strings.Builder
	for name != "" {
		_, size := utf8.DecodeRuneInString(name)
		char := name[:size]
		if CanParse(char) && name != "@" {
			b.WriteString(char)
		} else {
			for _, c := range []byte(char) {
				fmt.Fprintf(&b, "%%%02X", c)
			}
		}
		name = name[size:]
	}
	return shorten(b.String())
}

// shorten replaces the end of a name that is too long for a directory with a hash.
func shorten(name string) string {
	const maxName, kept = 255, 200 // bytes
	if len(name) <= maxName {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%s%%-%x", strings.ToValidUTF8(name[:kept], ""), sum[:16])
}

// Rockstor finds a share or a snapshot by matching its name, as a regular expression, against the end of each path, and
// takes the first match. A dot in a name matches any character, so no ending is immune to names that end in dots. Two dots
// are immune to all others. Any character that a share cannot have would be too, but Rockstor's button that deletes a
// snapshot rejects those.
const (
	privatePrefix = "btrmesh-v1-" // with the version of the names
	privateSuffix = ".."
)

// PrivateName returns the name of a subvolume that Rockstor must not mistake for any other. The label has only letters,
// digits, dots and hyphens, and is unique in the pool.
func PrivateName(label string) string { return privatePrefix + label + privateSuffix }

// Label undoes [PrivateName]. It returns any other name unchanged, and false.
func Label(name string) (label string, isPrivate bool) {
	label, hasPrefix := strings.CutPrefix(name, privatePrefix)
	label, hasSuffix := strings.CutSuffix(label, privateSuffix)
	if !hasPrefix || !hasSuffix {
		return name, false
	}
	return label, true
}

// MayMistake reports whether Rockstor, asked to delete a new snapshot with the given base name, could delete an older one.
func MayMistake(name string, older []string) bool {
	pattern, err := regexp.Compile(name + "$")
	matchesItself := err == nil && pattern.MatchString(name)
	return !matchesItself || slices.ContainsFunc(older, pattern.MatchString)
}

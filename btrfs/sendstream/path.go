package sendstream

import "bytes"

// Linux limits in bytes: NAME_MAX, and PATH_MAX without the terminating NUL.
const (
	maxNameLen = 255
	maxPathLen = 4095
)

const rulePath = "unsafe path"

// checkPath accepts only relative paths that cannot lexically escape the subvolume.
func checkPath(a Attr, path []byte) error {
	switch {
	case len(path) == 0:
		return ruleErrorf(rulePath, "%v is empty", a)
	case len(path) > maxPathLen:
		return ruleErrorf(rulePath, "%v has %d bytes, more than %d", a, len(path), maxPathLen)
	case bytes.IndexByte(path, 0) >= 0:
		return ruleErrorf(rulePath, "%v %q has a NUL byte", a, path)
	}
	for rest, more := path, true; more; {
		var name []byte
		name, rest, more = bytes.Cut(rest, []byte{'/'})
		if reason := badName(name); reason != "" {
			return ruleErrorf(rulePath, "%v %q has %s", a, path, reason)
		}
	}
	return nil
}

// badName returns the reason why a path component is invalid, or "" if it is valid. A
// leading or trailing slash in a path produces an empty component.
func badName(name []byte) string {
	switch {
	case len(name) == 0:
		return "an empty component"
	case len(name) > maxNameLen:
		return "a component of more than 255 bytes"
	case string(name) == ".", string(name) == "..":
		return "a dot component"
	}
	return ""
}

// checkName accepts a single component.
func checkName(a Attr, name []byte) error {
	if bytes.IndexByte(name, '/') >= 0 {
		return ruleErrorf(rulePath, "%v %q is not a single component", a, name)
	}
	return checkPath(a, name)
}

// IsTemporary reports whether path is a temporary name of the form
// o<inode>-<generation>-<counter>, as made by gen_unique_name in fs/btrfs/send.c.
func IsTemporary(path []byte) bool {
	if len(path) < len("o0-0-0") || path[0] != 'o' {
		return false
	}
	dashes, digits := 0, 0
	for _, b := range path[1:] {
		switch {
		case '0' <= b && b <= '9':
			digits++
		case b == '-' && digits > 0:
			dashes, digits = dashes+1, 0
		default:
			return false
		}
	}
	return dashes == 2 && digits > 0
}

package proxy

import (
	"net/url"
	"slices"
	"strings"
)

// ownURL translates a URL by which the far appliance names one of its own pages. The result is under the prefix, or has no path.
func (f filter) ownURL(text string) (_ string, isAllowed bool) {
	path, rest, isAllowed := f.split(text)
	if !isAllowed || path == "" {
		return rest, isAllowed
	}
	return f.prefix() + path + rest, true
}

// linkURL is like ownURL for a link, which may also lead to another appliance or site. Following a link changes nothing.
func (f filter) linkURL(text string) (_ string, isAllowed bool) {
	if u, err := url.Parse(text); err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http") {
		return u.String(), true
	}
	if path, rest, isAllowed := f.split(text); isAllowed && strings.HasPrefix(path, Path) {
		return f.BasePath + path + rest, true
	}
	return f.ownURL(text)
}

// split returns the escaped path of a URL without the far base path, and its query and fragment. It allows no host, no
// relative path, and nothing that a browser or a reverse proxy would resolve to another directory.
func (f filter) split(text string) (path, rest string, isAllowed bool) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "" || u.Host != "" || u.User != nil || hasDotSegment(u.Path) {
		return "", "", false
	}
	rest = (&url.URL{RawQuery: u.RawQuery, ForceQuery: u.ForceQuery, Fragment: u.Fragment}).String()
	if u.Path == "" {
		return "", rest, true
	}
	path, hasBase := strings.CutPrefix(u.EscapedPath(), f.farBasePath)
	if !hasBase || !strings.HasPrefix(path, "/") {
		return "", "", false
	}
	return path, rest, true
}

// hasDotSegment reports whether an unescaped path has the segment "..".
func hasDotSegment(path string) bool {
	return slices.Contains(strings.FieldsFunc(path, func(r rune) bool { return r == '/' || r == '\\' }), "..")
}

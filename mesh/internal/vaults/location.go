package vaults

import (
	"path/filepath"
	"strings"
	"unicode"

	"btrmesh/internal/vault/backend"
	"btrmesh/internal/vault/s3"
	"btrmesh/mesh/control"
)

const maxLocationBytes = 1024

// Location says where a vault is stored, in the form that restic takes: an absolute path, or "s3:" and a URL.
type Location string

// ParseLocation validates and normalises a location. The error is one for users.
func ParseLocation(text string) (Location, error) {
	switch {
	case len(text) > maxLocationBytes:
		return "", control.Usage("the location of a vault has at most %d bytes.", maxLocationBytes)
	case strings.ContainsFunc(text, unicode.IsControl):
		return "", control.Usage("the location of a vault must not contain control characters.")
	case filepath.IsAbs(text):
		return Location(filepath.Clean(text)), nil
	case strings.HasPrefix(text, "s3:"):
		bucket, err := s3.ParseLocation(text)
		if err != nil {
			return "", control.Usage("%v.", err)
		}
		return Location(bucket.String()), nil
	}
	return "", control.Usage("the location of a vault is an absolute path, or s3:https://HOST/BUCKET.")
}

// IsDirectory reports whether l is a directory of this appliance.
func (l Location) IsDirectory() bool { return strings.HasPrefix(string(l), "/") }

// open returns the storage at l. It does no I/O. dial may be nil.
func (l Location) open(credentials []byte, dial s3.Dialer) (backend.Backend, error) {
	switch hasCredentials := len(credentials) > 0; {
	case l.IsDirectory() && hasCredentials:
		return nil, control.Usage("a directory takes no credentials.")
	case l.IsDirectory():
		return backend.NewDir(string(l)), nil
	case !hasCredentials:
		return nil, control.Usage("a bucket needs credentials. Give a file with --credentials.").
			Fact("it has the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=...")
	}
	bucket, err := s3.ParseLocation(string(l))
	if err != nil {
		return nil, control.Usage("%v.", err)
	}
	login, err := s3.ParseCredentials(credentials)
	if err != nil {
		return nil, control.Usage("%v.", err)
	}
	return s3.NewWithDialer(bucket, login, dial)
}

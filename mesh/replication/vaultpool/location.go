package vaultpool

import (
	"crypto/tls"
	"path/filepath"
	"strings"
	"unicode"

	"btrmesh/certs"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/vault/backend"
	"btrmesh/vault/recoverykey"
	"btrmesh/vault/rest"
	"btrmesh/vault/s3"
	"btrmesh/vault/sftp"
)

const maxLocationBytes = 1024

// Location says where a vault is stored, in the form that restic takes: an absolute path, or "s3:", "rest:" or "sftp:" and an address.
// A vault at a friend's has the form friend:ID@HOST.
type Location string

// ParseLocation validates and normalises a location. The error is one for users.
func ParseLocation(text string) (Location, error) {
	switch {
	case len(text) > maxLocationBytes:
		return "", problem.Usage("the location of a vault has at most %d bytes.", maxLocationBytes)
	case strings.ContainsFunc(text, unicode.IsControl):
		return "", problem.Usage("the location of a vault must not contain control characters.")
	case filepath.IsAbs(text):
		return Location(filepath.Clean(text)), nil
	case strings.HasPrefix(text, "s3:"):
		bucket, err := s3.ParseLocation(text)
		if err != nil {
			return "", problem.Usage("%v.", err)
		}
		return Location(bucket.String()), nil
	case strings.HasPrefix(text, rest.Scheme):
		server, err := rest.ParseLocation(text)
		if err != nil {
			return "", problem.Usage("%v.", err)
		}
		return Location(rest.Scheme + server.String()), nil
	case strings.HasPrefix(text, sftp.Scheme):
		server, err := sftp.ParseLocation(text)
		if err != nil {
			return "", problem.Usage("%v.", err)
		}
		return Location(server.String()), nil
	case strings.HasPrefix(text, friendScheme):
		f, err := parseFriend(text)
		return f.location(), err
	}
	return "", problem.Usage("the location of a vault is an absolute path, s3:https://HOST/BUCKET, rest:https://HOST/PATH, " +
		"sftp:USER@HOST:PATH, or the code from a friend.")
}

// ParseAddress is like ParseLocation, but also takes the address of a bucket as its provider shows it. The credentials,
// which may be empty, can supply the endpoint.
func ParseAddress(text, credentials string) (Location, error) {
	text = parse.Address(text)
	if len(text) > maxLocationBytes || strings.HasPrefix(text, sftp.Scheme) || !s3.IsAddress(text) {
		return ParseLocation(text)
	}
	endpoint := ""
	if login, err := s3.ParseCredentials([]byte(credentials)); err == nil { // opening the bucket reports the error
		endpoint = login.Endpoint()
	} else if strings.Contains(credentials, rest.UserVariable) {
		return "", problem.Usage("the credentials are those of a REST server, whose location has the form rest:https://HOST/PATH.")
	}
	bucket, err := s3.ParseAddress(text, endpoint)
	if err != nil {
		return "", problem.Usage("%v.", err)
	}
	return ParseLocation(bucket.String())
}

func (l Location) isOnServer() bool { return l.Kind() == InBucket || l.Kind() == OnRESTServer }

// IsDirectory reports whether l is a directory of this appliance.
func (l Location) IsDirectory() bool { return strings.HasPrefix(string(l), "/") }

// Kind is a kind of storage.
type Kind uint8

// The kinds of storage.
const (
	InDirectory Kind = iota
	InBucket
	OnRESTServer
	AtFriend
	OnSSHServer
)

// Kind returns the kind of storage at l.
func (l Location) Kind() Kind {
	switch {
	case l.IsDirectory():
		return InDirectory
	case strings.HasPrefix(string(l), rest.Scheme):
		return OnRESTServer
	case strings.HasPrefix(string(l), friendScheme):
		return AtFriend
	case strings.HasPrefix(string(l), sftp.Scheme):
		return OnSSHServer
	}
	return InBucket
}

// access is all that opens the storage of a vault.
type access struct {
	location    Location
	credentials []byte
	caCert      string
	hostKey     sftp.HostKey
	key         recoverykey.Key // identifies a guest to a friend
	invite      *certs.Invite   // of a friend who does not know that key yet
}

// open returns the storage of a vault. It does no I/O.
func (s *Set) open(a access) (backend.Backend, error) {
	trust, err := a.trust()
	if err != nil {
		return nil, err
	}
	kind := a.location.Kind()
	switch {
	case kind == OnSSHServer:
		return s.openSSHServer(a)
	case a.hostKey != sftp.HostKey{}:
		return nil, problem.Usage("only an SSH server has a host key.")
	case kind == InBucket:
		return s.openBucket(a, trust)
	case kind == OnRESTServer:
		return s.openRESTServer(a, trust)
	case len(a.credentials) > 0:
		return nil, problem.Usage("only a bucket or a server takes credentials.")
	case kind == AtFriend:
		return s.openFriend(a)
	}
	return backend.Watched{Disk: backend.NewDir(string(a.location)), Mount: s.MountAt(string(a.location))}, nil
}

func (s *Set) openBucket(a access, trust *tls.Config) (backend.Backend, error) {
	if len(a.credentials) == 0 {
		return nil, problem.Usage("a bucket needs credentials.%s", phrase.ForTerminal(" Give a file with --credentials.")).
			Fact("use the provider's file, or one with the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=...")
	}
	bucket, err := s3.ParseLocation(string(a.location))
	if err != nil {
		return nil, problem.Usage("%v.", err)
	}
	login, err := s3.ParseCredentials(a.credentials)
	if err != nil {
		return nil, problem.Usage("%v.", err)
	}
	return s3.New(bucket, login, s.Dial, trust)
}

func (s *Set) openRESTServer(a access, trust *tls.Config) (backend.Backend, error) {
	server, err := rest.ParseLocation(string(a.location))
	if err != nil {
		return nil, problem.Usage("%v.", err)
	}
	config := rest.Config{URL: server, Dial: s.Dial, TLS: trust}
	if len(a.credentials) > 0 {
		if config.Login, err = rest.ParseLogin(a.credentials); err != nil {
			return nil, problem.Usage("%v.", err)
		}
	}
	return rest.New(config), nil
}

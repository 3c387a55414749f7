package sftp

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// Scheme begins the location of a vault on an SSH server.
const Scheme = "sftp:"

const defaultPort = 22

// Account is a user of a server.
type Account struct {
	User string
	Host string
	Port uint16
}

// Address returns HOST:PORT.
func (a Account) Address() string { return net.JoinHostPort(a.Host, strconv.Itoa(int(a.Port))) }

// Location is a directory on a server.
type Location struct {
	Account
	Path string // absolute, or relative to the account's home
}

var (
	hostName = regexp.MustCompile(`^\w[\w.-]*$`)
	errForm  = errors.New("the location of an SSH server has the form sftp:USER@HOST:PATH or sftp://USER@HOST:PORT/PATH")
)

// ParseLocation parses restic's forms sftp:USER@HOST:PATH and sftp://USER@HOST[:PORT]/PATH. In the second, an absolute
// path begins with a further slash. An error never quotes text, which may contain a password.
func ParseLocation(text string) (Location, error) {
	split := splitShortForm
	if strings.HasPrefix(text, Scheme+"//") {
		split = splitURL
	}
	l, err := split(text)
	if err != nil {
		return Location{}, err
	}
	_, notIP := netip.ParseAddr(l.Host)
	isHost := notIP == nil || hostName.MatchString(l.Host)
	switch {
	case !isHost, l.User == "", l.Path == "", strings.ContainsFunc(l.User+l.Host+l.Path, unicode.IsControl):
		return Location{}, errForm
	case strings.HasPrefix(path.Clean(l.Path), "~"):
		return Location{}, errors.New("SFTP does not expand ~; a path without a leading slash starts in the home directory")
	}
	l.Host = strings.ToLower(l.Host)
	l.Path = path.Clean(l.Path)
	return l, nil
}

func splitShortForm(text string) (Location, error) {
	text, hasScheme := strings.CutPrefix(text, Scheme)
	account, dir, _ := strings.Cut(text, ":")
	at := strings.LastIndex(account, "@") // the user may have a domain
	if !hasScheme || at < 0 {
		return Location{}, errForm
	}
	if startsWithPort.MatchString(dir) {
		return Location{}, errors.New("a location with a port has the form sftp://USER@HOST:PORT/PATH")
	}
	return Location{Account{User: account[:at], Host: account[at+1:], Port: defaultPort}, dir}, nil
}

var startsWithPort = regexp.MustCompile(`^\d+:`)

func splitURL(text string) (Location, error) {
	u, err := url.Parse(text)
	if err != nil || strings.ContainsAny(text, "?#") {
		return Location{}, errForm
	}
	if _, hasPassword := u.User.Password(); hasPassword {
		return Location{}, errors.New("a location must not contain a password")
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), strconv.Itoa(defaultPort)), 10, 16)
	if err != nil || port == 0 {
		return Location{}, errors.New("a port is a number from 1 to 65535")
	}
	return Location{Account{User: u.User.Username(), Host: u.Hostname(), Port: uint16(port)}, strings.TrimPrefix(u.Path, "/")}, nil
}

// String returns the short form, unless only a URL can express l.
func (l Location) String() string {
	needsURL := l.Port != defaultPort || strings.ContainsAny(l.User+l.Host, ":/") || startsWithPort.MatchString(l.Path)
	if needsURL {
		return Scheme + (&url.URL{User: url.User(l.User), Host: l.Address(), Path: "/" + l.Path}).String()
	}
	return Scheme + l.User + "@" + l.Host + ":" + l.Path
}

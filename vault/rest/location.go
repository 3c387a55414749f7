package rest

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
)

// Scheme begins the location of a vault on a REST server.
const Scheme = "rest:"

// ParseLocation parses "rest:https://HOST[:PORT][/PATH]". The result's path ends in a slash. An error never quotes text,
// which may contain a password.
func ParseLocation(text string) (*url.URL, error) {
	at, err := url.Parse(strings.TrimPrefix(text, Scheme))
	switch {
	case err != nil || at.Hostname() == "" || (at.Scheme != "https" && at.Scheme != "http"):
		return nil, errors.New("the location of a REST server has the form rest:https://HOST/PATH")
	case at.User != nil:
		return nil, errors.New("a location must not contain a login; give that in a file with --credentials")
	case at.RawQuery != "" || at.ForceQuery || at.Fragment != "":
		return nil, errors.New("the location of a REST server has no query or fragment")
	}
	return &url.URL{Scheme: at.Scheme, Host: strings.ToLower(at.Host), Path: strings.TrimRight(at.Path, "/") + "/"}, nil
}

// Login is the account on a REST server. It prints as a placeholder.
type Login struct{ user, password string }

// The names in a credentials file, which are also restic's environment variables.
const (
	UserVariable     = "RESTIC_REST_USERNAME"
	PasswordVariable = "RESTIC_REST_PASSWORD"
)

// ParseLogin reads the lines NAME=VALUE of a credentials file. An error never quotes them.
func ParseLogin(text []byte) (Login, error) {
	var login Login
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "export "), "=")
		switch strings.TrimSpace(name) {
		case UserVariable:
			login.user = unquote(value)
		case PasswordVariable:
			login.password = unquote(value)
		}
	}
	if login.user == "" || login.password == "" {
		return Login{}, fmt.Errorf("the credentials of a REST server need a line for each of %s and %s", UserVariable, PasswordVariable)
	}
	return login, nil
}

func unquote(value string) string {
	value = strings.TrimSpace(value)
	isQuoted := len(value) >= 2 && value[0] == value[len(value)-1] && (value[0] == '"' || value[0] == '\'')
	if isQuoted {
		return value[1 : len(value)-1]
	}
	return value
}

// Format implements fmt.Formatter.
func (Login) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, "[REST login]") }

package s3

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// MaxCredentialsSize is the largest credentials file, in bytes.
const MaxCredentialsSize = 16 << 10

// Credentials are the static keys of an S3 account. Every way to print or marshal them hides the keys.
type Credentials struct {
	// A function keeps the keys from fmt even in an unexported field of another struct, where Format is not called.
	reveal func() profile
}

// profile is one section of a credentials file.
type profile struct {
	accessKey, secretKey, token string
	region, defaultRegion       string
}

// ParseCredentials parses an environment file, which also serves restic, or an AWS credentials file that has a
// single profile or one named "default". It ignores unknown settings. Errors never quote the text.
func ParseCredentials(text []byte) (Credentials, error) {
	if len(text) > MaxCredentialsSize {
		return Credentials{}, errors.New("the credentials file is larger than 16 KiB")
	}
	profiles, err := parseProfiles(strings.TrimPrefix(string(text), "\ufeff"))
	if err != nil {
		return Credentials{}, err
	}
	chosen, hasDefault := profiles["default"]
	if !hasDefault {
		if len(profiles) > 1 {
			return Credentials{}, errors.New("the credentials file has several profiles, but none named [default]")
		}
		for _, only := range profiles {
			chosen = only
		}
	}
	if chosen.region == "" {
		chosen.region = chosen.defaultRegion
	}
	switch {
	case chosen.accessKey == "":
		return Credentials{}, errors.New("the credentials file does not set AWS_ACCESS_KEY_ID")
	case chosen.secretKey == "":
		return Credentials{}, errors.New("the credentials file does not set AWS_SECRET_ACCESS_KEY")
	case chosen.region != "" && !isIdentifier(chosen.region):
		return Credentials{}, errors.New("the region in the credentials file is invalid")
	}
	return Credentials{reveal: func() profile { return chosen }}, nil
}

// parseProfiles returns the profiles by name. Settings before the first heading belong to "default".
func parseProfiles(text string) (map[string]profile, error) {
	profiles := map[string]profile{}
	section := "default"
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case line[0] == '[' && strings.HasSuffix(line, "]"):
			section = strings.TrimSpace(line[1 : len(line)-1])
		default:
			current := profiles[section]
			if err := current.set(line); err != nil {
				return nil, fmt.Errorf("line %d of the credentials file %w", i+1, err)
			}
			profiles[section] = current
		}
	}
	return profiles, nil
}

func (p *profile) set(line string) error {
	name, value, ok := strings.Cut(strings.TrimPrefix(line, "export "), "=")
	if !ok {
		return errors.New("is not of the form NAME=VALUE")
	}
	var field *string
	switch strings.ToUpper(strings.TrimSpace(name)) {
	case "AWS_ACCESS_KEY_ID":
		field = &p.accessKey
	case "AWS_SECRET_ACCESS_KEY":
		field = &p.secretKey
	case "AWS_SESSION_TOKEN":
		field = &p.token
	case "AWS_REGION", "REGION":
		field = &p.region
	case "AWS_DEFAULT_REGION":
		field = &p.defaultRegion
	default:
		return nil
	}
	value, err := unquote(strings.TrimSpace(value))
	if err != nil {
		return err
	}
	*field = value
	return nil
}

// unquote removes quotes and a trailing comment. It expands nothing.
func unquote(text string) (string, error) {
	value, rest, _ := strings.Cut(text, " ")
	if text != "" && (text[0] == '"' || text[0] == '\'') {
		var closed bool
		value, rest, closed = strings.Cut(text[1:], text[:1])
		if !closed {
			return "", errors.New("lacks a closing quote")
		}
	}
	rest = strings.TrimSpace(rest)
	if rest != "" && rest[0] != '#' {
		return "", errors.New("has text after the value")
	}
	if strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' }) {
		return "", errors.New("has a character that is not printable ASCII")
	}
	return value, nil
}

// String returns a placeholder.
func (Credentials) String() string { return "[S3 credentials]" }

// Format writes the placeholder for every verb.
func (c Credentials) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, c.String()) }

// MarshalText returns the placeholder.
func (c Credentials) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// redact removes the keys from a server's message.
func (c Credentials) redact(message string) string {
	keys := c.reveal()
	for _, secret := range []string{keys.token, keys.secretKey, keys.accessKey} {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, "[hidden]")
		}
	}
	return message
}

// isIdentifier reports whether text looks like a region or an error code, and so is safe to print.
func isIdentifier(text string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_."
	return text != "" && len(text) <= 64 && strings.Trim(strings.ToLower(text), allowed) == ""
}

package sftp

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"golang.org/x/crypto/ssh"

	"btrmesh/vault/backend"
)

// HostKey identifies a server. No server matches the zero value.
type HostKey struct {
	Fingerprint string `json:"fingerprint"`
	// Type makes a server with several keys present this one. If it is empty, each type is tried.
	Type string `json:"type"`
}

var fingerprint = regexp.MustCompile(`(?:^|\s)(SHA256:[A-Za-z0-9+/]{43})=?(?:\s|$)`)

// ParseHostKey takes a fingerprint, alone or in a line of ssh-keygen -l. Empty text gives the zero value.
func ParseHostKey(text string) (HostKey, error) {
	if text == "" {
		return HostKey{}, nil
	}
	found := fingerprint.FindStringSubmatch(text)
	if found == nil {
		return HostKey{}, errors.New("the fingerprint of a host key is SHA256: and 43 characters, as ssh-keygen -l prints it")
	}
	return HostKey{Fingerprint: found[1]}, nil
}

// ShowFingerprints is the command that prints the fingerprints of the server on which it runs.
const ShowFingerprints = "cat /etc/ssh/ssh_host_*_key.pub | ssh-keygen -lf -"

// HostKeyError is the backend.ErrUnavailable of a server without the expected key. That server has not seen the login.
type HostKeyError struct {
	Host           string
	Expected, Seen HostKey
}

func (e *HostKeyError) Error() string {
	if e.Expected.Fingerprint == "" {
		return fmt.Sprintf("%s has the unconfirmed host key %s (%s)", e.Host, e.Seen.Fingerprint, e.Seen.Type)
	}
	return fmt.Sprintf("%s has the host key %s (%s) instead of %s", e.Host, e.Seen.Fingerprint, e.Seen.Type, e.Expected.Fingerprint)
}

func (*HostKeyError) Unwrap() error { return backend.ErrUnavailable }

// keyTypes is in OpenSSH's order of preference, so that the owner sees the fingerprint that ssh shows.
var keyTypes = []string{ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSA}

// algorithms returns the signature algorithms to offer: first those of k, and none of the excluded types of key.
func (k HostKey) algorithms(excluded []string) (names []string) {
	for _, keyType := range keyTypes {
		own := []string{keyType}
		if keyType == ssh.KeyAlgoRSA {
			own = []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
		}
		switch {
		case slices.Contains(excluded, keyType):
		case keyType == k.Type:
			names = slices.Concat(own, names)
		default:
			names = append(names, own...)
		}
	}
	return names
}

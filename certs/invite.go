package certs

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"strings"
)

// Invite allows one appliance to join a mesh. An operator copies its code from the
// inviter to the joiner. The inviter must enforce expiry and limit reuse. Printing an
// Invite does not reveal the secret.
type Invite struct {
	Inviter [16]byte // the first bytes of the inviter's ID
	ID      [5]byte  // distinguishes the inviter's invites; not secret
	Secret  Secret
}

// Purpose says what an invite is for. Its value is the beginning of the code, in which the 1 is the version.
type Purpose string

// The purposes of an invite.
const (
	ForMesh    Purpose = codePrefix
	ForGateway Purpose = "bg1-"
	ForVault   Purpose = "bv1-"
)

// PurposeOf returns the purpose that the beginning of code names, without checking the rest.
func PurposeOf(code string) (Purpose, bool) {
	code = strings.ToLower(strings.TrimSpace(code))
	for _, p := range []Purpose{ForMesh, ForGateway, ForVault} {
		if strings.HasPrefix(code, strings.TrimSuffix(string(p), "-")) {
			return p, true
		}
	}
	return "", false
}

const (
	codePrefix  = "bm1-"
	codeSize    = 39 // bytes: inviter 16, id 5, secret 16, checksum 2
	codeBody    = codeSize - 2
	codeTextLen = 63    // characters after the prefix; the last three bits are zero
	codePrime   = 65521 // the largest prime below 1<<16
	// maxCodeInput is the longest accepted input in bytes. It leaves ample room for spaces.
	maxCodeInput = 1024
	codeSkip     = " \t\r\n-"
)

// NewInvite makes an invite with a fresh ID and secret.
func NewInvite(inviter ID) (Invite, error) {
	i := Invite{Inviter: inviter.Prefix()}
	if _, err := rand.Read(i.ID[:]); err != nil {
		return Invite{}, fmt.Errorf("new invite: %w", err)
	}
	if _, err := rand.Read(i.Secret[:]); err != nil {
		return Invite{}, fmt.Errorf("new invite: %w", err)
	}
	return i, nil
}

// Code returns the invite code: "bm1-" followed by 63 characters of Crockford's base32
// that start with the inviter's short ID. They encode Inviter, ID, Secret and a 2-byte
// big-endian checksum that makes all 39 bytes, read as one number, equal 1 modulo
// 65521. Anyone who has the code can join.
func (i Invite) Code() string { return i.CodeFor(ForMesh) }

// CodeFor is like [Invite.Code] for any purpose.
func (i Invite) CodeFor(p Purpose) string {
	b := make([]byte, 0, codeSize)
	b = append(b, i.Inviter[:]...)
	b = append(b, i.ID[:]...)
	b = append(b, i.Secret[:]...)
	c := checksum(b, 16, codePrime)
	b = append(b, byte(c>>8), byte(c))
	return string(p) + crockford.EncodeToString(b)
}

// ParseInvite parses the output of [Invite.Code]. It ignores case, skips white space
// and dashes after the prefix, and accepts O for 0 and I or L for 1. It detects any
// single mistyped character and any swap of two characters. Errors never quote the
// code.
func ParseInvite(code string) (Invite, error) { return ParseInviteFor(ForMesh, code) }

// ParseInviteFor is like [ParseInvite] for any purpose.
func ParseInviteFor(p Purpose, code string) (Invite, error) {
	digits, err := codeDigits(string(p), strings.TrimSpace(code))
	if err != nil {
		return Invite{}, fmt.Errorf("parse invite: %w", err)
	}
	var b [codeSize]byte
	if _, err := crockford.Decode(b[:], []byte(digits)); err != nil {
		return Invite{}, fmt.Errorf("parse invite: %w", err)
	}
	i := Invite{Inviter: [16]byte(b[:16]), ID: [5]byte(b[16:21]), Secret: Secret(b[21:codeBody])}
	if i.Code() != codePrefix+digits {
		return Invite{}, fmt.Errorf("parse invite: %w", errMistyped)
	}
	return i, nil
}

// codeDigits returns the 63 characters after the prefix, normalized.
func codeDigits(prefix, code string) (string, error) {
	n := len(prefix) - len("-") // the prefix's dash is optional too
	switch {
	case code == "":
		return "", errors.New("no code")
	case len(code) > maxCodeInput:
		return "", fmt.Errorf("too long: %d bytes", len(code))
	case len(code) < n || !strings.EqualFold(code[:n-1], prefix[:n-1]):
		return "", errors.New("not an invite: a code begins with " + prefix)
	case code[n-1] != prefix[n-1]:
		return "", fmt.Errorf("unknown version %q: this btrmesh reads version %q", code[n-1], prefix[n-1])
	}
	return normalize(code[n:], codeTextLen, codeSkip)
}

// Matches reports whether id is the inviter's ID. It compares only the first 128 bits,
// which is enough to make finding a second matching key infeasible.
func (i Invite) Matches(id ID) bool { return id.Prefix() == i.Inviter }

// Key returns the key that both sides use to prove that they know the secret:
// SHA-256("btrmesh/invite/v1\0" ‖ secret).
func (i Invite) Key() ProofKey {
	h := sha256.New()
	h.Write([]byte("btrmesh/invite/v1\x00"))
	h.Write(i.Secret[:])
	return ProofKey(h.Sum(nil))
}

// String identifies the invite by its ID and inviter.
func (i Invite) String() string {
	return "invite " + crockford.EncodeToString(i.ID[:]) + " of " + shortPrefix(i.Inviter)
}

// GoString implements [fmt.GoStringer] with the text of [Invite.String].
func (i Invite) GoString() string { return i.String() }

// LogValue implements [slog.LogValuer] with the text of [Invite.String].
func (i Invite) LogValue() slog.Value { return slog.StringValue(i.String()) }

package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/sethvargo/go-diceware/diceware"
	"golang.org/x/crypto/argon2"
)

// passphraseWords gives 77 bits with the EFF's long word list. Every member sees the public key, and could guess offline.
const passphraseWords = 6

// The parameters of Argon2id for OwnerVersion 1, as OWASP recommends for small machines.
const (
	ownerMemory = 19 << 10 // KiB
	ownerPasses = 2
)

// alpnOwner is HTTP/2, which net/http serves only under its standard name.
const alpnOwner = "h2"

// ErrNotOwner means that the peer authenticated, but not with the owner's current key.
var ErrNotOwner = errors.New("not the owner's key")

// OwnerKey is the private key of an owner. It is derived from the passphrase, and never stored.
type OwnerKey struct {
	identity *Identity
	salt     [16]byte
}

// NewOwnerKey generates a passphrase, and returns it with its key.
func NewOwnerKey() (passphrase string, key *OwnerKey, err error) {
	words, err := diceware.Generate(passphraseWords)
	if err != nil {
		return "", nil, fmt.Errorf("generate a passphrase: %w", err)
	}
	passphrase = strings.Join(words, " ")
	var salt [16]byte
	rand.Read(salt[:])
	key, err = deriveOwnerKey(passphrase, salt)
	return passphrase, key, err
}

// NormalPassphrase returns the letters of a passphrase in lower case. Its spaces and punctuation do not count.
func NormalPassphrase(typed string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, typed)
}

func deriveOwnerKey(passphrase string, salt [16]byte) (*OwnerKey, error) {
	seed := argon2.IDKey([]byte(NormalPassphrase(passphrase)), salt[:], ownerPasses, ownerMemory, 1, ed25519.SeedSize)
	identity, err := newIdentity(ed25519.NewKeyFromSeed(seed))
	if err != nil {
		return nil, err
	}
	return &OwnerKey{identity: identity, salt: salt}, nil
}

// ID identifies the key.
func (k *OwnerKey) ID() ID { return k.identity.ID() }

// Client returns the configuration with which the owner calls an appliance.
func (k *OwnerKey) Client(appliance ID) *tls.Config {
	return k.identity.config(alpnOwner, pinned(appliance, func(ID) bool { return true }))
}

// OwnerServer returns the configuration for calls of the owner, whose key has the given ID.
func (i *Identity) OwnerServer(owner ID) *tls.Config {
	return i.config(alpnOwner, func(id ID) error {
		if id != owner {
			return ErrNotOwner
		}
		return nil
	})
}

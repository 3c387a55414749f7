package certs

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
)

// DeriveIdentity returns the identity that anyone who knows secret can compute. The secret must be random, with at
// least 128 bits. Identities for different purposes are unrelated.
func DeriveIdentity(secret []byte, purpose string) (*Identity, error) {
	seed, err := hkdf.Key(sha256.New, secret, nil, purpose, ed25519.SeedSize)
	if err != nil {
		return nil, fmt.Errorf("derive identity for %s: %w", purpose, err)
	}
	return newIdentity(ed25519.NewKeyFromSeed(seed))
}

// Caller returns the identity with which the holder of an invite calls the inviter through a gateway. The inviter
// lists its ID there, so the gateway can check the caller without learning the secret.
func (k ProofKey) Caller() (*Identity, error) {
	return DeriveIdentity(k[:], "btrmesh/invite/caller/v1")
}

package certs

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"time"
)

// Identity holds this appliance's private key and the values derived from it. Printing
// an Identity shows only the short ID.
type Identity struct {
	id      ID
	secrets *keyMaterial
}

// keyMaterial holds the secrets that must not leave the process.
type keyMaterial struct {
	key         ed25519.PrivateKey
	certificate tls.Certificate
	reset       [32]byte
	token       [32]byte
}

func newIdentity(key ed25519.PrivateKey) (*Identity, error) {
	secrets := &keyMaterial{key: key}
	var err error
	if secrets.certificate, err = selfSigned(key); err != nil {
		return nil, err
	}
	if secrets.reset, err = derive(key, "btrmesh/quic/stateless-reset/v1"); err != nil {
		return nil, err
	}
	if secrets.token, err = derive(key, "btrmesh/quic/token/v1"); err != nil {
		return nil, err
	}
	return &Identity{id: IDOf(publicKey(key)), secrets: secrets}, nil
}

// ID returns the appliance's ID.
func (i *Identity) ID() ID { return i.id }

// PublicKey returns a copy of the appliance's public key.
func (i *Identity) PublicKey() ed25519.PublicKey {
	return append(ed25519.PublicKey(nil), publicKey(i.secrets.key)...)
}

// Sign returns the Ed25519 signature of message. TLS signs with the same key, so
// message must start with a domain separation prefix.
func (i *Identity) Sign(message []byte) []byte { return ed25519.Sign(i.secrets.key, message) }

// ResetKey returns the key for QUIC stateless resets. It is stable across restarts, so
// peers detect a restart immediately.
func (i *Identity) ResetKey() [32]byte { return i.secrets.reset }

// TokenKey returns the key for QUIC address tokens. It is stable across restarts.
func (i *Identity) TokenKey() [32]byte { return i.secrets.token }

// Format implements [fmt.Formatter]. Without it, %s would print the key material.
func (i Identity) Format(s fmt.State, _ rune) { _, _ = io.WriteString(s, "identity of "+i.id.Short()) }

// LogValue implements [slog.LogValuer] with the ID.
func (i Identity) LogValue() slog.Value { return slog.StringValue(i.id.String()) }

func publicKey(key ed25519.PrivateKey) ed25519.PublicKey {
	return ed25519.PublicKey(key[ed25519.SeedSize:]) // RFC 8032: seed ‖ public key
}

func derive(key ed25519.PrivateKey, purpose string) ([32]byte, error) {
	b, err := hkdf.Key(sha256.New, key.Seed(), nil, purpose, 32)
	if err != nil {
		return [32]byte{}, fmt.Errorf("derive key for %s: %w", purpose, err)
	}
	return [32]byte(b), nil
}

// selfSigned wraps key in the certificate that TLS requires. The certificate never
// expires, because peers use only its public key.
func selfSigned(key ed25519.PrivateKey) (tls.Certificate, error) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage:     x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("create identity certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("create identity certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, nil
}

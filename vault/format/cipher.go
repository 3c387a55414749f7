package format

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // The format prescribes Poly1305-AES.
)

const (
	nonceSize = aes.BlockSize

	// Overhead is the number of bytes that encryption adds.
	Overhead = nonceSize + poly1305.TagSize

	// The secret of a Key is the AES-256 key, followed by the two halves of the Poly1305-AES key.
	encryptSize = 32
	macKSize    = 16
	macRSize    = 16
	secretSize  = encryptSize + macKSize + macRSize
)

// ErrUnauthentic means that content was altered, or encrypted with another key.
var ErrUnauthentic = errors.New("the content failed authentication")

// Key encrypts with AES-256 in counter mode, and authenticates with Poly1305-AES. It is safe for concurrent use.
type Key struct {
	secret  []byte
	encrypt cipher.Block
	mac     cipher.Block
}

// NewKey generates a master key.
func NewKey() (*Key, error) { return keyFromSecret(randomBytes(secretSize)) }

func keyFromSecret(secret []byte) (*Key, error) {
	encrypt, err := aes.NewCipher(secret[:encryptSize])
	if err != nil {
		return nil, fmt.Errorf("set up encryption: %w", err)
	}
	mac, err := aes.NewCipher(secret[encryptSize : encryptSize+macKSize])
	if err != nil {
		return nil, fmt.Errorf("set up authentication: %w", err)
	}
	return &Key{secret: secret, encrypt: encrypt, mac: mac}, nil
}

// String keeps the secret out of formatted output.
func (*Key) String() string { return "(secret key)" }

// Seal appends the encrypted form of plaintext to dst. The two must not overlap, unless plaintext lies exactly where
// its ciphertext goes, behind the nonce.
func (k *Key) Seal(dst, plaintext []byte) []byte {
	start := len(dst)
	dst = slices.Grow(dst, len(plaintext)+Overhead)[:start+len(plaintext)+Overhead]
	nonce, ciphertext, tag := splitSealed(dst[start:])
	_, _ = rand.Read(nonce) // never fails
	cipher.NewCTR(k.encrypt, nonce).XORKeyStream(ciphertext, plaintext)
	poly1305.Sum(tag, ciphertext, k.oneTimeKey(nonce))
	return dst
}

// Open authenticates and decrypts sealed in place, and returns the part of it that holds the plaintext.
// It leaves sealed unchanged if it fails.
func (k *Key) Open(sealed []byte) ([]byte, error) {
	if len(sealed) < Overhead {
		return nil, ErrUnauthentic
	}
	nonce, text, tag := splitSealed(sealed)
	if !poly1305.Verify(tag, text, k.oneTimeKey(nonce)) {
		return nil, ErrUnauthentic
	}
	cipher.NewCTR(k.encrypt, nonce).XORKeyStream(text, text)
	return text, nil
}

func (k *Key) oneTimeKey(nonce []byte) *[32]byte {
	var key [32]byte
	copy(key[:macRSize], k.secret[encryptSize+macKSize:])
	k.mac.Encrypt(key[macRSize:], nonce)
	return &key
}

func splitSealed(sealed []byte) (nonce, text []byte, tag *[poly1305.TagSize]byte) {
	end := len(sealed) - poly1305.TagSize
	return sealed[:nonceSize], sealed[nonceSize:end:end], (*[poly1305.TagSize]byte)(sealed[end:])
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

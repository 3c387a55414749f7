package format

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"golang.org/x/crypto/scrypt"
)

// MaxKeyFileSize is the largest key file, in bytes.
const MaxKeyFileSize = 16 << 10

// KeyUsername tells the key files of btrmesh from those of restic.
const KeyUsername = "btrmesh"

const (
	saltSize = 64

	// The password of a vault has 160 random bits, so stretching adds nothing.
	cheapN = 128
	cheapR = 1
	cheapP = 1

	// restic calibrates its own keys to 60 MB and half a second.
	maxScryptMemory = 128 << 20
	maxScryptWork   = 1 << 24 // N × r × p
	maxScryptFactor = 1 << 8  // r and p
)

// KeyFile holds the master key, encrypted with a password.
type KeyFile struct {
	Created  time.Time `json:"created"`
	Username string    `json:"username"`
	Hostname string    `json:"hostname"`
	KDF      string    `json:"kdf"`
	N        int64     `json:"N"`
	R        int64     `json:"r"`
	P        int64     `json:"p"`
	Salt     []byte    `json:"salt"`
	Data     []byte    `json:"data"`
}

type masterKey struct {
	MAC struct {
		K []byte `json:"k"`
		R []byte `json:"r"`
	} `json:"mac"`
	Encrypt []byte `json:"encrypt"`
}

// EncodeKeyFile returns a key file for a generated password. It is not suitable for a password that a person chose.
// The file names no host, because the storage can read it.
func EncodeKeyFile(key *Key, password string, created time.Time) ([]byte, error) {
	file := KeyFile{Created: created, Username: KeyUsername, KDF: "scrypt", N: cheapN, R: cheapR, P: cheapP, Salt: randomBytes(saltSize)}
	wrapper, err := file.derive(password)
	if err != nil {
		return nil, err
	}
	var master masterKey
	master.Encrypt = key.secret[:encryptSize]
	master.MAC.K = key.secret[encryptSize : encryptSize+macKSize]
	master.MAC.R = key.secret[encryptSize+macKSize:]
	plaintext, err := json.Marshal(master)
	if err != nil {
		return nil, fmt.Errorf("encode master key: %w", err)
	}
	file.Data = wrapper.Seal(nil, plaintext)
	return json.Marshal(file)
}

// ParseKeyFile parses a key file. It rejects parameters that would cost too much time or memory.
func ParseKeyFile(content []byte) (KeyFile, error) {
	var file KeyFile
	if len(content) > MaxKeyFileSize || json.Unmarshal(content, &file) != nil || file.KDF != "scrypt" {
		return KeyFile{}, fmt.Errorf("%w: not a key file", ErrMalformed)
	}
	const bytesPerBlock = 128
	inRange := file.N > 1 && file.N <= maxScryptWork && min(file.R, file.P) > 0 && max(file.R, file.P) <= maxScryptFactor
	if !inRange || file.N*file.R*bytesPerBlock > maxScryptMemory || file.Work() > maxScryptWork {
		return KeyFile{}, fmt.Errorf("%w: the key file's scrypt parameters are out of range", ErrMalformed)
	}
	return file, nil
}

// Work is proportional to the time that Open takes.
func (f KeyFile) Work() int64 { return f.N * f.R * f.P }

// Open returns the master key, or ErrUnauthentic if the password is wrong.
func (f KeyFile) Open(password string) (*Key, error) {
	wrapper, err := f.derive(password)
	if err != nil {
		return nil, err
	}
	plaintext, err := wrapper.Open(slices.Clone(f.Data))
	if err != nil {
		return nil, err
	}
	var master masterKey
	parsed := json.Unmarshal(plaintext, &master) == nil // the error could quote the secret
	if !parsed || len(master.Encrypt) != encryptSize || len(master.MAC.K) != macKSize || len(master.MAC.R) != macRSize {
		return nil, fmt.Errorf("%w: the key file holds no master key", ErrMalformed)
	}
	return keyFromSecret(slices.Concat(master.Encrypt, master.MAC.K, master.MAC.R))
}

func (f KeyFile) derive(password string) (*Key, error) {
	secret, err := scrypt.Key([]byte(password), f.Salt, int(f.N), int(f.R), int(f.P), secretSize)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return keyFromSecret(secret)
}

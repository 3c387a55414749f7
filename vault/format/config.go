package format

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/restic/chunker"
)

const (
	// Version is the only repository version that this package supports.
	Version = 2
	// MaxConfigSize is the largest config file, in bytes.
	MaxConfigSize = 16 << 10

	polynomialDegree = 53
)

// Config is the content of the config file.
type Config struct {
	Version    int         `json:"version"`
	ID         ID          `json:"id"`
	Polynomial chunker.Pol `json:"chunker_polynomial"`
}

// NewConfig generates the configuration of a new repository.
func NewConfig() (Config, error) {
	polynomial, err := chunker.RandomPolynomial()
	if err != nil {
		return Config{}, fmt.Errorf("choose a chunker polynomial: %w", err)
	}
	return Config{Version: Version, ID: ID(randomBytes(len(ID{}))), Polynomial: polynomial}, nil
}

// EncodeConfig returns the config file, which is never compressed.
func EncodeConfig(key *Key, config Config) ([]byte, error) {
	plaintext, err := json.Marshal(config)
	if err != nil {
		return nil, fmt.Errorf("encode config: %w", err)
	}
	return key.Seal(nil, plaintext), nil
}

// DecodeConfig decodes a config file. It does not change content.
func DecodeConfig(key *Key, content []byte) (Config, error) {
	plaintext, err := key.Open(slices.Clone(content))
	if err != nil {
		return Config{}, err
	}
	var config Config
	if err := json.Unmarshal(plaintext, &config); err != nil {
		return Config{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if config.Version == 1 {
		return Config{}, errors.New("the repository has format version 1; convert it with: restic migrate upgrade_repo_v2")
	}
	if config.Version != Version {
		return Config{}, fmt.Errorf("the repository has format version %d; only version %d is supported", config.Version, Version)
	}
	if config.ID.IsZero() || config.Polynomial.Deg() != polynomialDegree {
		return Config{}, fmt.Errorf("%w: the config lacks an ID or a chunker polynomial", ErrMalformed)
	}
	return config, nil
}

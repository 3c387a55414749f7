package format

import (
	"fmt"
	"time"
)

// MaxLockSize is the largest lock file, in bytes, both as stored and as JSON.
const MaxLockSize = 16 << 10

// Lock is the content of a lock file.
type Lock struct {
	Time      time.Time `json:"time"`
	Exclusive bool      `json:"exclusive"`
	Hostname  string    `json:"hostname"`
	Username  string    `json:"username"`
	PID       int       `json:"pid"`
	Owner     string    `json:"btrmesh,omitempty"` // identifies the btrmesh installation; restic ignores it
}

// EncodeLock returns a lock file.
func (c *Codec) EncodeLock(lock Lock) ([]byte, error) {
	content, err := sealFile(c, lock, MaxLockSize)
	if err != nil {
		return nil, fmt.Errorf("encode lock: %w", err)
	}
	return content, nil
}

// DecodeLock decodes a lock file. It overwrites content.
func (c *Codec) DecodeLock(content []byte) (Lock, error) {
	return openFile[Lock](c, content, MaxLockSize)
}

//go:build root

package vault_test

import (
	"context"
	"errors"
	"sync"

	"btrmesh/vault/backend"
)

var errKilled = errors.New("the process was killed")

// killableDir is a directory that stops accepting changes at a chosen point, as if its client had been killed there.
type killableDir struct {
	*backend.Dir

	mu          sync.Mutex
	isDoomed    bool
	changesLeft int   // until the kill
	bytesLeft   int64 // until the kill
	savedBytes  int64 // including those of the request that the kill interrupted
}

// killAfter allows a number of changes, or of saved bytes, whichever ends first.
func (d *killableDir) killAfter(changes int, bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isDoomed = true
	d.changesLeft = changes
	d.bytesLeft = bytes
}

func (d *killableDir) revive() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isDoomed = false
}

// takeSavedBytes returns the bytes that were uploaded since its last call.
func (d *killableDir) takeSavedBytes() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	saved := d.savedBytes
	d.savedBytes = 0
	return saved
}

func (d *killableDir) admit(bytes int) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isDoomed && (d.changesLeft <= 0 || d.bytesLeft < 0) {
		return errKilled
	}
	d.changesLeft--
	d.bytesLeft -= int64(bytes)
	d.savedBytes += int64(bytes)
	if d.isDoomed && d.bytesLeft < 0 {
		return errKilled
	}
	return nil
}

func (d *killableDir) Save(ctx context.Context, h backend.Handle, content []byte) error {
	if err := d.admit(len(content)); err != nil {
		return err
	}
	return d.Dir.Save(ctx, h, content)
}

func (d *killableDir) Remove(ctx context.Context, h backend.Handle) error {
	if err := d.admit(0); err != nil {
		return err
	}
	return d.Dir.Remove(ctx, h)
}

package vaultpool

import (
	"context"
	"time"

	"btrmesh/vault/backend"
)

// readStamp returns the stamp of the directory that is at the vault's location now. It returns zero for other storage.
func (v *Vault) readStamp(ctx context.Context) (backend.DirStamp, error) {
	var stamp backend.DirStamp
	err := v.InDirectory(ctx, func(path string) (err error) {
		stamp, err = backend.NewDir(path).Stamp()
		return err
	})
	if err != nil {
		return 0, err
	}
	return stamp, nil
}

// isNewStamp reports whether a stamp is known, and differs from the stored one.
func (s State) isNewStamp(stamp backend.DirStamp) bool { return stamp != 0 && stamp != s.Stamp }

// noteStamp stores the stamp of a directory that has proved to hold this vault. If a copy has taken the place of
// the directory, it counts only after its own check.
func (v *Vault) noteStamp(stamp backend.DirStamp) error {
	before := v.State()
	if !before.isNewStamp(stamp) {
		return nil
	}
	if before.Stamp == 0 {
		return v.Update(func(s *State) { s.Stamp = stamp })
	}
	defer v.set.RequestAttention()
	return v.Update(func(s *State) {
		s.Stamp = stamp
		s.CheckedAt = time.Time{}
		s.NeedsCheck = true
	})
}

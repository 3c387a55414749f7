package vaultpool

import (
	"context"
	"errors"
	"path/filepath"

	"btrmesh/files/ondisk"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/event"
	"btrmesh/vault/backend"
)

// Known returns the keys that identify this appliance's vaults on a disk, including those of interrupted creations.
func (s *Set) Known() (known []ondisk.Known) {
	for _, v := range s.All() {
		if at := v.State().Location; at.IsDirectory() {
			known = append(known, ondisk.Known{Password: v.key.Text(), Dir: string(at)})
		}
	}
	staged, _ := filepath.Glob(s.stagingDir("*")) // Add says so if it finds a vault that it cannot open
	for _, dir := range staged {
		if key := keyIn(dir); !key.IsZero() {
			known = append(known, ondisk.Known{Password: key.Text()})
		}
	}
	return known
}

// Identify returns the vault of this appliance that was found on a disk, or of which a copy was. It returns nil for others.
func (s *Set) Identify(found ondisk.Vault) *Vault { return s.withID(found.ID) }

// Is reports whether found is the directory of v itself, under any path, rather than a copy of it.
func (v *Vault) Is(found ondisk.Vault) bool {
	state := v.State()
	return found.ID == state.ID && found.Stamp != 0 && found.Stamp == state.Stamp
}

// IsMissing reports whether the last probe found that the directory of v is not at its location.
func (v *Vault) IsMissing() bool {
	problem := v.Status().Problem
	isGone := isOutage(problem) && !errors.Is(problem, backend.ErrDenied) && !errors.Is(problem, stall.ErrSilent)
	return isGone && v.State().Location.IsDirectory()
}

// IsDisplaced reports whether the last probe found another vault at the location of v.
func (v *Vault) IsDisplaced() bool { return isOtherVault(v.Status().Problem) }

// Follow moves v to a new path of its directory, for which Is must hold. The checks of the vault stay valid. It returns
// the vault that replaces v.
func (s *Set) Follow(ctx context.Context, v *Vault, dir string) (*Vault, error) {
	done, err := await(ctx, s.adding)
	if err != nil {
		return nil, err
	}
	defer done()
	if s.Named(v.name) != v { // another caller has moved or removed it
		return s.OfPool(v.PoolName())
	}
	if err := s.deactivate(ctx, v.name); err != nil {
		return nil, err
	}
	state := v.State()
	state.Location = Location(dir)
	state.Outage = ""
	err = writeJSON(filepath.Join(v.dir, stateFile), state)
	moved, loadErr := s.activate(v.name) // even after a failure, at the earlier location
	if err := errors.Join(err, loadErr); err != nil {
		return nil, err
	}
	moved.Question() // it may have lost files while it was away
	event.PoolMounted(moved.PoolName(), dir).Publish(s.Log)
	return moved, nil
}

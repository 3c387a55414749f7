package vaults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/internal/model"
	"btrmesh/internal/shell"
	"btrmesh/internal/vault/backend"
	"btrmesh/internal/vault/format"
	"btrmesh/internal/vault/repo"
	"btrmesh/mesh/control"
)

// defaultName names a vault that has no manifest, if the owner gives no name either.
const defaultName = "recovered"

// contents summarises an existing repository.
type contents struct {
	id          format.ID
	manifest    manifest // the newest; zero if there is none
	shares      []string
	lastWritten time.Time
}

// attach adds an existing repository.
func (s *Set) attach(ctx context.Context, req Request, storage backend.Backend) (Added, error) {
	state := s.newState(req)
	if req.Key.IsZero() {
		req.Key = s.stagedKey(req.Name)
	}
	if req.Key.IsZero() {
		return Added{}, control.Errorf(control.CodeKeyNeeded, "%s holds a vault already, so its recovery key is needed.", req.Location).
			Fact("give the key with --key-file, or choose an empty location for a new vault")
	}
	found, err := s.inspect(ctx, req, storage)
	if err != nil {
		return Added{}, explainAdd(req, err)
	}
	known := s.withID(found.id)
	if err := s.checkIdentity(req, known); err != nil {
		return Added{}, err
	}
	added := Added{Known: known != nil, Shares: found.shares, LastWritten: found.lastWritten}
	if known != nil {
		req.Name = known.name
	}
	req.Name = cmp.Or(req.Name, found.manifest.Vault, defaultName)
	added.Name = req.Name
	if found.isOwnedByOther(s, known) {
		added.PreviousOwner = found.manifest.OwnerName
	}
	if added.PreviousOwner != "" && !req.TakeOver {
		return Added{}, errOwned(req, added.PreviousOwner)
	}
	if known == nil {
		if err := s.checkFreeName(req); err != nil {
			return Added{}, err
		}
	}
	switch {
	case req.DryRun:
	case known != nil:
		added.Vault, err = s.update(ctx, known, req, found)
	default:
		added.Vault, err = s.inherit(req, state, found)
	}
	return added, err
}

// isOwnedByOther reports whether another appliance was the last to take the vault.
func (c contents) isOwnedByOther(s *Set, known *Vault) bool {
	isOutdated := known != nil && c.manifest.Epoch < known.State().Epoch
	return !c.manifest.Owner.IsZero() && c.manifest.Owner != s.Me && !isOutdated
}

func errOwned(req Request, owner string) error {
	return control.Errorf(control.CodeVaultExists, "the vault at %s is written by %s. Only one appliance can write a vault.", req.Location, owner).
		Fact("to stop %s from writing it and continue here, add --take-over", owner).
		Hint(shell.Command("to restore its shares onto this appliance: sudo btrmesh recover --from %s", string(req.Location)))
}

func (s *Set) withID(id format.ID) *Vault {
	for _, v := range s.All() {
		if v.State().ID == id {
			return v
		}
	}
	return nil
}

// checkIdentity fails if a request names a vault other than the known one that is at its location.
func (s *Set) checkIdentity(req Request, known *Vault) error {
	if known != nil && req.Name != "" && req.Name != known.name {
		return control.Errorf(control.CodeVaultExists, "the vault at %s is called %s here.", req.Location, known.name).Hint("btrmesh vault list")
	}
	return nil
}

func (s *Set) checkFreeName(req Request) error {
	if s.Named(req.Name) != nil {
		return control.Errorf(control.CodeVaultExists, "another vault is called %s.", req.Name).
			Hint(shell.Command("sudo btrmesh vault add OTHER-NAME %s --take-over", string(req.Location)))
	}
	return req.CheckName(req.Name)
}

// inspect opens a repository with a temporary cache.
func (s *Set) inspect(ctx context.Context, req Request, storage backend.Backend) (found contents, err error) {
	cache := s.dirOf(tempPrefix + cacheDir)
	if err := os.MkdirAll(cache, dirMode); err != nil {
		return contents{}, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(cache)) }()
	r, err := repo.Open(ctx, storage, req.Key.Text(), repo.Options{CacheDir: cache, Host: s.Name(), Now: s.Now})
	if err != nil {
		return contents{}, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	found.id = r.ID()
	err = r.Read(ctx, func(ctx context.Context, reader *repo.Reader) error {
		all, _, err := reader.Snapshots(ctx) // the first check reports the unreadable ones
		for _, stored := range all {
			found.add(stored)
		}
		return err
	})
	slices.Sort(found.shares)
	found.shares = slices.Compact(found.shares)
	return found, err
}

func (c *contents) add(stored repo.Stored) {
	r, err := parseRecord(stored.Record)
	switch {
	case err != nil:
	case r.Manifest == nil:
		c.shares = append(c.shares, r.Snapshot.Share)
		if r.Snapshot.Taken.After(c.lastWritten) {
			c.lastWritten = r.Snapshot.Taken
		}
	case r.Manifest.isNewerThan(c.manifest):
		c.manifest = *r.Manifest
	}
}

// inherit stores a vault that this appliance does not know, with the setup and the pins of its manifest.
func (s *Set) inherit(req Request, state State, found contents) (*Vault, error) {
	m := found.manifest
	state.ID = found.id
	state.Epoch = m.Epoch + 1
	state.ReadAt = state.CreatedAt // a recovery must not wait behind a full read
	state.Inherited = m.Setup.movedTo(place{m.Owner, model.VaultPool(m.Vault)}, s.placeOf(req.Name))
	staging, err := s.stage(req)
	if err != nil {
		return nil, err
	}
	for name, content := range m.Records {
		if err := writeFile(filepath.Join(staging, recordsDir, name), content); err != nil {
			return nil, fmt.Errorf("store the pins: %w", err)
		}
	}
	return s.publish(req.Name, staging, state)
}

// update gives a known vault the location and the secrets of a request, and takes it back from another appliance.
func (s *Set) update(ctx context.Context, v *Vault, req Request, found contents) (*Vault, error) {
	if err := s.deactivate(ctx, v.name); err != nil {
		return nil, err
	}
	err := writeSecrets(v.dir, req)
	if err == nil {
		err = v.Update(func(state *State) {
			state.Location = req.Location
			state.TakenOverBy = ""
			state.NeedsCheck = true
			state.RevivedTo = cmp.Or(req.AsOf, state.RevivedTo)
			state.LocksRenewEvery = 0 // the credentials may allow more
			if found.isOwnedByOther(s, nil) {
				state.Epoch = max(state.Epoch, found.manifest.Epoch+1)
			}
			if req.ReadData != nil {
				state.ReadData = *req.ReadData
			}
		})
	}
	updated, loadErr := s.activate(v.name) // even after a failure, with the earlier settings
	return updated, errors.Join(err, loadErr)
}

package vaultpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/recoverykey"
	"btrmesh/vault/repo"
)

// IsConfirmed reports whether the owner is known to have a key that opens the vault.
func (s State) IsConfirmed() bool { return !s.ConfirmedAt.IsZero() && !s.KeyRevoked }

// WrongKey returns an error for users, which also says whether the key looks mistyped or may be outdated.
func WrongKey(key recoverykey.Key, text string, args ...any) *problem.Error {
	wrong := problem.Errorf(problem.CodeWrongKey, text, args...)
	if err := key.CheckShape(); err != nil {
		return wrong.Fact("%v", err)
	}
	return wrong.Fact("if the key has been changed, look for a newer recovery sheet; otherwise this one may belong to another vault")
}

// checkNewKey refuses a password that a person chose, because our key files barely stretch it. The zero key passes.
func checkNewKey(key recoverykey.Key) error {
	if err := key.CheckShape(); err != nil && !key.IsZero() {
		return problem.Errorf(problem.CodeWrongKey, "%v.", err)
	}
	return nil
}

// openTyped opens a repository, and returns the reading of a typed key that fits.
func openTyped(
	ctx context.Context, storage backend.Backend, typed recoverykey.Key, options repo.Options,
) (*repo.Repository, recoverykey.Key, error) {
	for _, key := range typed.Readings() {
		if r, err := repo.Open(ctx, storage, key.Text(), options); !errors.Is(err, repo.ErrWrongKey) {
			return r, key, err
		}
	}
	return nil, recoverykey.Key{}, repo.ErrWrongKey
}

// checkKey records whether the key still opens the storage, whose identity a session has just confirmed.
func (v *Vault) checkKey(ctx context.Context, r *repo.Repository) error {
	isRevoked, err := r.IsKeyRevoked(ctx)
	if err != nil || isRevoked == v.State().KeyRevoked {
		return err
	}
	defer v.set.Changed()
	return v.Update(func(s *State) { s.KeyRevoked = isRevoked })
}

// withKeys runs work on the key files under a lock, unless another appliance has taken over.
func (v *Vault) withKeys(ctx context.Context, work func(context.Context, *repo.Repository) error) error {
	return v.use(ctx, func(r *repo.Repository) error {
		return r.Read(ctx, func(ctx context.Context, reader *repo.Reader) error {
			if err := v.reconcile(ctx, reader); err != nil {
				return err
			}
			return work(ctx, r)
		})
	})
}

// Rekeyed is the result of Rekey.
type Rekeyed struct {
	Vault     *Vault
	Unchanged bool // the vault had this key already, and no other was left to remove
	OtherKeys int  // that restic has added; they stay
}

// Rekey adds a key to a vault and makes it the current one; zero stands for a new one. The old key works until Confirm, so
// the owner has a valid sheet whenever this is interrupted.
func (s *Set) Rekey(ctx context.Context, v *Vault, key recoverykey.Key, dry bool) (Rekeyed, error) {
	if v.State().Location.Kind() == AtFriend {
		return Rekeyed{}, problem.Usage("the key of vault %s cannot be changed, because your friend's appliance knows you by it.", v.name).
			Fact("ask your friend to host a new vault, and then to end the access to this one")
	}
	if err := checkNewKey(key); err != nil {
		return Rekeyed{}, err
	}
	done, err := await(ctx, s.adding)
	if err != nil {
		return Rekeyed{}, err
	}
	defer done()
	if err := v.awaitIdle(ctx); err != nil {
		return Rekeyed{}, err
	}
	key = cmp.Or(key, recoverykey.New())
	isCurrent := key.Matches(v.key)
	result := Rekeyed{Vault: v, Unchanged: isCurrent && len(v.State().ChangingKeys) == 0}
	err = v.withKeys(ctx, func(ctx context.Context, r *repo.Repository) error {
		keys, err := r.Keys(ctx)
		result.OtherKeys = len(without(keys.Others, v.State().ChangingKeys...))
		if err != nil || dry || isCurrent {
			return err
		}
		return r.AddKey(ctx, key.Text(), s.Now(), func(file format.ID) error {
			return v.Update(func(s *State) { s.ChangingKeys = slices.Concat(s.ChangingKeys, keys.Ours, []format.ID{file}) })
		})
	})
	if err != nil || dry || isCurrent {
		return result, err
	}
	if err := s.deactivate(ctx, v.name); err != nil {
		return Rekeyed{}, err
	}
	storeErr := v.storeKey(key)
	result.Vault, err = s.activate(v.name) // even after a failure, with the old key
	return result, errors.Join(storeErr, err)
}

// storeKey gives a closed vault a key that is not confirmed.
func (v *Vault) storeKey(key recoverykey.Key) error {
	state := v.State()
	state.ConfirmedAt = time.Time{}
	state.KeyRevoked = false
	if err := writeJSON(filepath.Join(v.dir, stateFile), state); err != nil {
		return err
	}
	return writeFile(filepath.Join(v.dir, keyFile), key.Encode())
}

// Confirm records that the owner has the current key, and removes the keys that it replaces.
func (v *Vault) Confirm(ctx context.Context) error {
	done, err := await(ctx, v.set.adding)
	if err != nil {
		return err
	}
	defer done()
	if files := v.State().ChangingKeys; len(files) > 0 {
		if err := v.withKeys(ctx, func(ctx context.Context, r *repo.Repository) error { return r.RemoveKeys(ctx, files) }); err != nil {
			return fmt.Errorf("remove the old key: %w", err)
		}
	}
	return v.Update(func(s *State) {
		s.ConfirmedAt = v.set.Now()
		s.ChangingKeys = nil
	})
}

package repo

import (
	"context"
	"fmt"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// Keys sorts the readable key files of a repository by whether its password opens them.
type Keys struct{ Ours, Others []format.ID }

// Keys reads all key files.
func (r *Repository) Keys(ctx context.Context) (Keys, error) {
	files, err := loadKeyFiles(ctx, r.store)
	if err != nil {
		return Keys{}, err
	}
	var keys Keys
	for _, file := range files {
		if _, _, err := (identity{Config: r.identity.Config, KeyFile: file}).unlock(r.password); err == nil {
			keys.Ours = append(keys.Ours, format.Hash(file))
		} else {
			keys.Others = append(keys.Others, format.Hash(file))
		}
	}
	return keys, nil
}

// IsKeyRevoked reports whether the storage now opens only with other passwords. Sessions still work, because the master
// key is unchanged. It usually takes one request.
func (r *Repository) IsKeyRevoked(ctx context.Context) (bool, error) {
	if found, err := exists(ctx, r.store, r.identity.keyHandle()); err != nil || found {
		return false, err
	}
	keys, err := r.Keys(ctx)
	return len(keys.Ours) == 0 && len(keys.Others) > 0, err
}

// AddKey stores a key file for a generated password, and reads it back. It first passes the file's name to announce.
func (r *Repository) AddKey(ctx context.Context, password string, now time.Time, announce func(format.ID) error) error {
	content, err := format.EncodeKeyFile(r.key, password, now)
	if err != nil {
		return err
	}
	if err := announce(format.Hash(content)); err != nil {
		return err
	}
	id, err := saveFile(ctx, spendingReserve{r.store}, backend.Key, content)
	if err != nil {
		return err
	}
	_, err = loadFile(ctx, r.store, handle(backend.Key, id), int64(len(content)))
	return err
}

// RemoveKeys deletes key files, except the one with which r was opened. It deletes nothing unless that one is intact.
// The caller holds a session, whose lock keeps restic from removing keys meanwhile. It returns a *LockedError while another
// program holds any lock, because that one might be removing our key.
func (r *Repository) RemoveKeys(ctx context.Context, ids []format.ID) error {
	if err := r.locker.excludeOthers(ctx); err != nil {
		return err
	}
	own := r.identity.keyHandle()
	if _, err := loadUnlisted(ctx, r.store, own); err != nil {
		return fmt.Errorf("check the remaining key: %w", err)
	}
	for _, id := range ids {
		if h := handle(backend.Key, id); h != own {
			if err := removeFile(ctx, r.store, h); err != nil {
				return err
			}
		}
	}
	return nil
}

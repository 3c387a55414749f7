package ondisk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// Exterior is all that a vault shows without its key.
type Exterior struct {
	Label     Label     // zero if the vault has none, or it is damaged
	IsRestics bool      // restic made all its keys, so it is no vault of an appliance
	WrittenAt time.Time // of its newest snapshot file
}

// readExterior returns as much as it can read, even with an error.
func readExterior(ctx context.Context, storage *backend.Dir) (Exterior, error) {
	label, labelErr := readLabel(ctx, storage)
	isRestics, keysErr := hasOnlyResticKeys(ctx, storage)
	writtenAt, timeErr := storage.LastWritten(ctx, backend.Snapshot)
	return Exterior{Label: label, IsRestics: isRestics, WrittenAt: writtenAt}, errors.Join(labelErr, keysErr, timeErr)
}

func readLabel(ctx context.Context, storage *backend.Dir) (Label, error) {
	content, err := storage.Label(ctx)
	if err != nil || content == nil {
		return Label{}, err
	}
	var l Label
	if err := json.Unmarshal(content, &l); err != nil {
		return Label{}, fmt.Errorf("read the label: %w", err)
	}
	if l.Version != labelVersion {
		return Label{}, fmt.Errorf("the label has the unknown version %d", l.Version)
	}
	return l, nil
}

func hasOnlyResticKeys(ctx context.Context, storage *backend.Dir) (bool, error) {
	hasOwnKey := false
	err := storage.List(ctx, backend.Key, func(file backend.Info) error {
		content := make([]byte, min(file.Size, format.MaxKeyFileSize))
		if err := storage.Load(ctx, backend.Handle{Kind: backend.Key, Name: file.Name}, 0, content); err != nil {
			return err
		}
		key, err := format.ParseKeyFile(content)
		hasOwnKey = hasOwnKey || key.Username == format.KeyUsername
		return err
	})
	if err != nil {
		return false, fmt.Errorf("read the key files: %w", err)
	}
	return !hasOwnKey, nil
}

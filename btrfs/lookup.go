package btrfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
)

// Subvolume describes the subvolume with the given UUID, wherever it is in the
// file system. If there is none, the error wraps fs.ErrNotExist.
func (p *Pool) Subvolume(uuid UUID) (Subvolume, error) {
	dir, err := p.OpenUUID(uuid)
	if errors.Is(err, ErrNotSubvolume) {
		return Subvolume{}, fmt.Errorf("subvolume %s: %w", uuid, fs.ErrNotExist)
	}
	if err != nil {
		return Subvolume{}, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return Info(dir)
}

// ShareByUUID finds a share under its current name, even if it is read-only.
// The error wraps fs.ErrNotExist if the subvolume is gone or cannot be a share.
func (p *Pool) ShareByUUID(ctx context.Context, uuid UUID) (Share, error) {
	info, err := p.Subvolume(uuid)
	if err != nil {
		return Share{}, err
	}
	if base, err := Info(p.dir); err == nil && base.ID == info.ID {
		if top, isShare, err := p.top(); err != nil || isShare {
			return top, err
		}
	}
	f, err := readEnclosing(p.dir, info.ID)
	if err != nil {
		return Share{}, err
	}
	name, _, err := p.nameOf(f, info.ID)
	if err == nil {
		err = CheckShareName(name)
	}
	if errors.Is(err, fs.ErrInvalid) {
		return Share{}, fmt.Errorf("subvolume %s: %w: %w", uuid, fs.ErrNotExist, err)
	}
	if err != nil {
		return Share{}, fmt.Errorf("locate subvolume %s: %w", uuid, err)
	}
	share, err := p.Share(ctx, name)
	if err == nil && share.UUID != uuid {
		return Share{}, fmt.Errorf("locate subvolume %s: it was renamed during the lookup", uuid)
	}
	return share, err
}

package pools

import (
	"context"
	"errors"

	"btrmesh/btrfs"
)

// Converter turns the folders of a pool into subvolumes.
type Converter interface {
	FindFolder(ctx context.Context, name string) (btrfs.Folder, error)
	PlanConversion(ctx context.Context, folder btrfs.Folder) (btrfs.Conversion, error)
	Convert(ctx context.Context, folder btrfs.Folder, report func(btrfs.ConvertStep)) (btrfs.Conversion, error)
	PendingConversions() ([]btrfs.PendingConversion, error)
	SettleConversion(ctx context.Context, pending btrfs.PendingConversion, report func(btrfs.ConvertStep)) (btrfs.Conversion, error)
	ConvertedFolders(share btrfs.Share) ([]btrfs.ConvertedFolder, error)
}

var _ Converter = (*btrfs.Pool)(nil)

// Converter returns false for a pool that has no folders, such as a vault.
func (p *Pool) Converter() (Converter, bool) {
	c, ok := p.direct().Shares.(Converter)
	return c, ok
}

// ConvertedFolders calls [btrfs.Pool.ConvertedFolders].
func (p *Pool) ConvertedFolders(share btrfs.Share) ([]btrfs.ConvertedFolder, error) {
	c, ok := p.Converter()
	if !ok {
		return nil, nil
	}
	return Read(p, func() ([]btrfs.ConvertedFolder, error) { return c.ConvertedFolders(share) })
}

// PendingConversions calls [btrfs.Pool.PendingConversions].
func (p *Pool) PendingConversions() ([]btrfs.PendingConversion, error) {
	c, ok := p.Converter()
	if !ok {
		return nil, nil
	}
	return Read(p, c.PendingConversions)
}

// CheckFolder calls [btrfs.Pool.CheckFolder].
func (p *Pool) CheckFolder(folder btrfs.Folder) error {
	disk, ok := p.direct().Shares.(*btrfs.Pool)
	if !ok {
		return errors.ErrUnsupported
	}
	_, err := Read(p, func() (struct{}, error) { return struct{}{}, disk.CheckFolder(folder) })
	return err
}

package pools

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
)

// Converter turns the folders of a pool into subvolumes.
type Converter interface {
	FindFolder(ctx context.Context, name string) (inplace.Folder, error)
	PlanConversion(ctx context.Context, folder inplace.Folder) (inplace.Conversion, error)
	Convert(ctx context.Context, folder inplace.Folder, report func(inplace.ConvertStep)) (inplace.Conversion, error)
	PendingConversions() ([]inplace.PendingConversion, error)
	SettleConversion(ctx context.Context, pending inplace.PendingConversion, report func(inplace.ConvertStep)) (inplace.Conversion, error)
	ConvertedFolders(share btrfs.Share) ([]inplace.ConvertedFolder, error)
}

var (
	_ Converter = (*inplace.Pool)(nil)
	_ reverter  = (*inplace.Pool)(nil)
)

// inPlace adds the operations of package inplace to a btrfs pool. It returns other implementations unchanged.
func inPlace(shares Shares) Shares {
	if disk, ok := shares.(*btrfs.Pool); ok {
		return inplace.On(disk)
	}
	return shares
}

// Converter returns false for a pool that has no folders, such as a vault.
func (p *Pool) Converter() (Converter, bool) {
	c, ok := inPlace(p.direct().Shares).(Converter)
	return c, ok
}

// ConvertedFolders calls [inplace.Pool.ConvertedFolders].
func (p *Pool) ConvertedFolders(share btrfs.Share) ([]inplace.ConvertedFolder, error) {
	c, ok := p.Converter()
	if !ok {
		return nil, nil
	}
	return Read(p, func() ([]inplace.ConvertedFolder, error) { return c.ConvertedFolders(share) })
}

// PendingConversions calls [inplace.Pool.PendingConversions].
func (p *Pool) PendingConversions() ([]inplace.PendingConversion, error) {
	c, ok := p.Converter()
	if !ok {
		return nil, nil
	}
	return Read(p, c.PendingConversions)
}

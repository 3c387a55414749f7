package ondisk

import (
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
)

// Installation is what an appliance knows about itself when it meets a vault that it cannot open.
type Installation struct {
	Name         string
	Shares       []btrfs.UUID // their IDs
	HasLostPlace bool         // an earlier installation copied the shares to a place that this one lacks
	IsEmpty      bool         // no share has a file, as on the replacement of a lost machine
}

// Relation is the reason to believe that a vault has the earlier copies of an installation.
type Relation uint8

// The relations, weakest first.
const (
	Unrelated      Relation = iota
	MaybeReplaced           // the vault has no label, and the installation IsEmpty
	MaybeLostPlace          // the vault has no label, and the installation HasLostPlace
	SameName
	SameShares
)

// DirectoryFor names the vault of an appliance on a disk whose VaultDirectory is taken.
func DirectoryFor(appliance string) string { return VaultDirectory + "-" + appliance }

// IsAnonymous reports whether a foreign vault is that of an appliance, but does not say which.
func (v Vault) IsAnonymous() bool { return v.Exterior.Label.IsZero() && !v.Exterior.IsRestics }

// RelationTo compares a foreign vault with an installation.
func (v Vault) RelationTo(here Installation) Relation {
	label := v.Exterior.Label
	switch {
	case slices.ContainsFunc(here.Shares, label.hasShare):
		return SameShares
	case label.hasAppliance(here.Name):
		return SameName
	case !v.IsAnonymous():
		return Unrelated
	case filepath.Base(v.Dir) == DirectoryFor(here.Name):
		return SameName
	case here.HasLostPlace:
		return MaybeLostPlace
	case here.IsEmpty:
		return MaybeReplaced
	}
	return Unrelated
}

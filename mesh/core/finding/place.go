package finding

import (
	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
)

// DiskOnlyRead means that a disk cannot become a pool.
type DiskOnlyRead struct{ Pool, Path string }

func (f DiskOnlyRead) explain(string) hint.Hint {
	return hint.Say("the disk at %s is only read, because it is read-only or not one of this appliance's pools. "+
		"To continue its copies, make it the writable pool %s, and repeat the command", f.Path, f.Pool)
}

// DiskOfStranger means that a pool has the copies of another appliance.
type DiskOfStranger struct {
	Pool, Path string
	Lost       string
}

func (f DiskOfStranger) explain(string) hint.Hint {
	return step.RecoverFrom(f.Path).Introf("pool %s has copies of %s. If that appliance is lost", f.Pool, f.Lost)
}

// DiskAway means that a disk is unplugged.
type DiskAway struct{ Appliance, Pool string }

func (f DiskAway) explain(string) hint.Hint {
	return hint.Say("%s is unplugged, and was not searched", phrase.Place(f.Appliance, f.Pool))
}

// PoolUnread means that a pool could not be searched.
type PoolUnread struct {
	Pool    string
	Problem string
}

func (f PoolUnread) explain(string) hint.Hint {
	return hint.Say("%s was not searched, and may have other or newer copies: %s", phrase.Pool(f.Pool), f.Problem)
}

// OtherHolder means that a member has more copies of the lost appliance.
type OtherHolder struct{ Appliance, Lost, Successor string }

func (f OtherHolder) explain(string) hint.Hint {
	return step.Replace(f.Lost, f.Successor).On(f.Appliance).
		Introf("%s has copies too. They may be newer. To use and continue them,", f.Appliance)
}

// OtherVault means that the lost appliance also wrote to another vault.
type OtherVault struct{ Vault string }

func (f OtherVault) explain(string) hint.Hint {
	return step.RecoverFromAny().Introf("vault %s has copies too, which may be newer. To use and continue them", f.Vault)
}

// RelayOfMember means that a relayed copy belongs to an appliance that is still a member.
type RelayOfMember struct{ Appliance, Lost, Successor string }

func (f RelayOfMember) explain(subject string) hint.Hint {
	return step.Replace(f.Lost, f.Successor).On(f.Appliance).
		Introf("%s has a relayed copy of %s, which belongs to %s. If that is lost,", f.Appliance, subject, f.Lost)
}

// HolderUntrusted means that the tasks that send some shares to an appliance stay disabled.
type HolderUntrusted struct {
	Appliance string
	Shares    []string
}

func (f HolderUntrusted) explain(string) hint.Hint {
	return hint.ApplianceTrust.For(f.Appliance).
		Introf("%s is not trusted with this appliance's files, so its copies of %s do not continue. If it is your holder",
			f.Appliance, btrfs.Some(f.Shares))
}

// NoPoolToReceive means that an appliance sends its copies to a pool that cannot be used.
type NoPoolToReceive struct{ Appliance, Pool string }

func (f NoPoolToReceive) explain(string) hint.Hint {
	return step.RecoverFrom(f.Appliance).
		Introf("%s sends its copies to pool %s, which is not available here. Mount a btrfs disk with that label, and then run",
			f.Appliance, f.Pool)
}

// PlaceUnwritable means that the copies to a vault or disk do not continue.
type PlaceUnwritable struct {
	Place   string
	Problem phrase.Text
}

func (f PlaceUnwritable) explain(string) hint.Hint {
	return hint.Say("nothing is copied to %s for now: %s", f.Place, f.Problem)
}

// ForeignSnapshots means that a vault has snapshots of other programs.
type ForeignSnapshots struct {
	Vault string
	Count int
}

func (f ForeignSnapshots) explain(string) hint.Hint {
	return hint.Say("passed over %s of other programs in vault %s; see restic snapshots", quantity.Count(int64(f.Count), "snapshot"), f.Vault)
}

// EditedInVault means that restic has changed the newest snapshots of some shares.
type EditedInVault struct {
	Vault  string
	Shares []string
}

func (f EditedInVault) explain(string) hint.Hint {
	return hint.Say("restic has rewritten or repaired %s in vault %s, so files may be missing or incomplete there", btrfs.Some(f.Shares), f.Vault)
}

// AbsentFromVault means that some shares had tasks for a vault, but have no snapshot in it.
type AbsentFromVault struct {
	Vault  string
	Shares []string
}

func (f AbsentFromVault) explain(string) hint.Hint {
	return hint.Say("vault %s has no snapshot of %s", f.Vault, btrfs.Some(f.Shares))
}

// NewerVault means that another vault on the same disk was written later.
type NewerVault struct {
	Vault string
	Path  string // of the other one
}

func (f NewerVault) explain(string) hint.Hint {
	return step.RecoverFrom(f.Path).
		Introf("the same disk has a newer vault than %s, with its own recovery sheet. Unless another machine uses it, recover from it too", f.Vault)
}

// NeighboursUnread means that the disk of a vault could not be searched for others.
type NeighboursUnread struct {
	Vault   string
	Problem phrase.Text
}

func (f NeighboursUnread) explain(string) hint.Hint {
	return hint.Say("the disk of vault %s was not searched for a newer vault: %s", f.Vault, f.Problem)
}

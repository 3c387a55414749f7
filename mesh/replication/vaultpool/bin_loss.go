package vaultpool

import (
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
)

// LostFiles are the deleted files of one share that damage has taken from a vault.
type LostFiles struct {
	Share string `json:"share"`
	// Files are relative to the share, and escaped as by shell.EscapePath. Only local administrators may see them.
	Files []string `json:"files,omitempty"`
	More  bool     `json:"more,omitempty"` // Files may be incomplete
}

// noteLostFiles records the damage of a bin, given by the paths in its tree. Call it before the evidence is deleted.
func (v *Vault) noteLostFiles(share string, damage model.Damage) error {
	v.set.Log.Warn("deleted files lost to damage", "vault", v.name, "share", share)
	return v.Update(func(s *State) {
		s.Harm.At = v.set.Now()
		s.Harm.Deleted = withLostFiles(s.Harm.Deleted, share, damage)
	})
}

// withLostFiles returns a copy of all with the damage of a bin.
func withLostFiles(all []LostFiles, share string, damage model.Damage) []LostFiles {
	all = slices.Clone(all)
	i := slices.IndexFunc(all, func(lost LostFiles) bool { return lost.Share == share })
	if i < 0 {
		i = len(all)
		all = append(all, LostFiles{Share: share})
	}
	lost := &all[i]
	lost.More = lost.More || damage.More
	for _, at := range damage.Files {
		names := strings.SplitN(at, "/", 3) // HOUR/BATCH/FILE
		switch {
		case len(names) == 3 && slices.Contains(lost.Files, names[2]):
		case len(names) == 3 && len(lost.Files) < maxDamagedFiles:
			lost.Files = append(slices.Clip(lost.Files), names[2])
		default:
			lost.More = true
		}
	}
	return all
}

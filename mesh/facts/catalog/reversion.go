package catalog

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
)

// Reversions lists the last reversion of each share and each folder in a pool, oldest first.
type Reversions []model.Reversion

// Reversions returns the reversions of the pool.
func (p *Pool) Reversions() (Reversions, error) {
	stored, err := p.records()
	if err != nil {
		return nil, err
	}
	return stored.reversions(), nil
}

func (all records) reversions() Reversions {
	var list Reversions
	for _, r := range all {
		if stored := cmp.Or(r.Reversion, r.FolderReversion); stored != nil && len(stored.Parts) > 0 {
			list = append(list, *stored)
		}
	}
	slices.SortFunc(list, func(a, b model.Reversion) int { return cmp.Compare(a.Number, b.Number) })
	return list
}

func (list Reversions) lastWhere(matches func(model.Reversion) bool) (model.Reversion, bool) {
	for _, r := range slices.Backward(list) {
		if matches(r) {
			return r, true
		}
	}
	return model.Reversion{}, false
}

// Of returns the last reversion whose outermost subvolume is share. It may be that of a folder.
func (list Reversions) Of(share btrfs.UUID) (model.Reversion, bool) {
	return list.lastWhere(func(r model.Reversion) bool { return r.Root() == share })
}

// OfFolder returns the last reversion of one folder of a share or, for "", of the whole share.
func (list Reversions) OfFolder(share btrfs.UUID, folder string) (model.Reversion, bool) {
	return list.lastWhere(func(r model.Reversion) bool { return r.Root() == share && r.Folder == folder })
}

// FolderRollbacks returns the last finished rollback of each folder of a share, by path.
func (list Reversions) FolderRollbacks(share btrfs.UUID) map[string]model.Rollback {
	byFolder := map[string]model.Rollback{}
	for _, r := range list {
		if r.Root() == share && r.Folder != "" && r.Finished {
			byFolder[r.Folder] = r.Parts[0].Rollback
		}
	}
	return byFolder
}

// Pending returns the unfinished reversion that includes a live subvolume.
func (list Reversions) Pending(share btrfs.UUID) (model.Reversion, bool) {
	for _, r := range list {
		if _, isPart := r.Part(share); isPart && !r.Finished {
			return r, true
		}
	}
	return model.Reversion{}, false
}

// Last returns what the last finished reversion that changed all of a live subvolume did to it.
func (list Reversions) Last(share btrfs.UUID) (model.RevertedPart, bool) {
	r, _ := list.LastChanging(share)
	return r.Part(share)
}

// LastChanging returns the last finished reversion that changed all of a live subvolume.
func (list Reversions) LastChanging(share btrfs.UUID) (model.Reversion, bool) {
	return list.lastWhere(func(r model.Reversion) bool {
		part, _ := r.Part(share)
		return r.Finished && !part.To.IsZero() && r.FolderOf(part) == ""
	})
}

// LastWriting is like Last, but includes the reversions of folders.
func (list Reversions) LastWriting(share btrfs.UUID) (model.RevertedPart, bool) {
	last, _ := list.lastWhere(func(r model.Reversion) bool {
		part, _ := r.Part(share)
		return r.Finished && !part.To.IsZero()
	})
	return last.Part(share)
}

// needed returns the local UUIDs of the snapshots that unfinished reversions read.
func (list Reversions) needed() map[btrfs.UUID]bool {
	needed := map[btrfs.UUID]bool{}
	for _, r := range list {
		for _, part := range r.Parts {
			if !r.Finished {
				needed[part.To] = true
			}
		}
	}
	return needed
}

// NoteReversion durably stores a reversion in place of the previous one of its share or folder.
func (p *Pool) NoteReversion(reversion model.Reversion) error {
	list, err := p.Reversions()
	if err != nil {
		return err
	}
	if len(list) > 0 {
		reversion.Number = list[len(list)-1].Number + 1
	}
	if err := p.storeReversion(reversion.Root(), reversion.Folder, &reversion); err != nil {
		return fmt.Errorf("record the %s: %w", reversion.Kind, err)
	}
	return nil
}

// ForgetReversion removes the record of a reversion if its share no longer exists, and reports whether it did.
func (p *Pool) ForgetReversion(reversion model.Reversion) (bool, error) {
	_, err := p.disk.Subvolume(reversion.Root())
	if !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return true, p.storeReversion(reversion.Root(), reversion.Folder, nil)
}

// storeReversion replaces the record of a share or of a folder in it. nil removes it.
func (p *Pool) storeReversion(share btrfs.UUID, folder string, reversion *model.Reversion) error {
	if folder == "" {
		return p.changeRecord(reversionPrefix+share.String(), true, func(r *record) { r.Reversion = reversion })
	}
	name := fmt.Sprintf("%s%.16x", folderPrefix, sha256.Sum256([]byte(share.String()+"/"+folder)))
	return p.changeRecord(name, true, func(r *record) { r.FolderReversion = reversion })
}

// cloneSource returns the origin of the snapshot that the share of t was reverted to, until the target has a
// later snapshot. The run that sends that one refers to its data. history is the snapshots of t.
func (list Reversions) cloneSource(t state.Task, history []Entry) (btrfs.UUID, bool) {
	last, found := list.LastWriting(t.ShareUUID)
	whole, _ := list.Last(t.ShareUUID)
	isOfFolder := last.Rollback != whole.Rollback
	isSent := slices.ContainsFunc(history, func(e Entry) bool {
		if isOfFolder {
			return e.Origin == t.Base && e.Provenance.Sequence > last.Rollback.Left
		}
		return e.Origin == t.Base && e.Provenance.Rollback == last.Rollback
	})
	return last.Rollback.To, found && !isSent && !t.LocalOnly
}

package catalog

import "btrmesh/btrfs"

// FilledAt returns when a subvolume had received the files that it took over from another, in OTransID and OTime. That is
// the end of its restore, which may write files, or else its creation as a snapshot. It is zero for any other subvolume.
func (p *Pool) FilledAt(subvolume btrfs.UUID) (btrfs.Subvolume, error) {
	_, isRestored, err := p.Restoration(btrfs.Share{UUID: subvolume})
	if err != nil {
		return btrfs.Subvolume{}, err
	}
	if isRestored {
		return p.disk.RecordWritten(restoredPrefix + subvolume.String())
	}
	made, err := p.disk.Subvolume(subvolume)
	if err != nil || made.ParentUUID.IsZero() {
		return btrfs.Subvolume{}, err
	}
	return made, nil
}

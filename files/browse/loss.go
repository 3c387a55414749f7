package browse

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
)

// maxLossEntries limits the files and directories of a snapshot that Losses examines.
const maxLossEntries = 200

// Losses compares the newest snapshot of a small share with each state that it has had since some time, or since a later
// rollback. The result is ordered oldest first. It is empty for a large share.
func (b *Browser) Losses(ctx context.Context, share string, since time.Time) ([]model.Loss, error) {
	return withHistory(ctx, b, share, "", func(h *history) (losses []model.Loss, _ error) {
		states := wholeSnapshots(h.snapshots)
		for i := 1; i < len(states) && !states[i-1].taken.Before(since); i++ {
			newest := states[0]
			s := states[i]
			if s.record.Share != newest.record.Share || s.record.Provenance.Rollback != newest.record.Provenance.Rollback {
				break
			}
			loss, isSmall, err := h.lossBetween(ctx, s, newest)
			if err != nil || !isSmall {
				return nil, err
			}
			losses = append(losses, loss)
		}
		slices.Reverse(losses)
		return losses, nil
	})
}

// lossBetween counts the files of older, and those that newer lacks or has changed.
func (h *history) lossBetween(ctx context.Context, older, newer *snapshot) (_ model.Loss, isSmall bool, _ error) {
	loss := model.Loss{Snapshot: older.name, Taken: older.taken}
	preferCommonHolder(older, newer)
	q := SearchQuery{Range: filetree.Range{Dir: h.path, Recursive: true}, Limit: maxLossEntries}
	from := h.cursor(q, older)
	to := h.cursor(q, newer)
	for range maxLossEntries {
		before, after, err := nextPair(ctx, from, to)
		if before == nil && after == nil {
			return loss, true, err
		}
		if before == nil || before.Entry.IsDir() || h.isNowInOtherShare(before.Entry.Path) {
			continue
		}
		loss.Files++
		isLost := !newer.record.MayOmitFilesOf(older.record)
		if after != nil {
			if isLost, err = h.differ(ctx, *before, *after); err != nil {
				return model.Loss{}, false, err
			}
		}
		if isLost {
			loss.Lost++
		}
	}
	return model.Loss{}, false, nil
}

// isNowInOtherShare reports whether a folder around a path of the share has become a share or part of its own.
func (h *history) isNowInOtherShare(name string) bool {
	return h.share.Dir != "" && slices.ContainsFunc(h.browser.Shares, func(other Share) bool {
		folder, isInside := filetree.Rel(h.share.Dir, other.Dir)
		return other.Dir != "" && isInside && folder != "." && nesting.Contains(folder, name)
	})
}

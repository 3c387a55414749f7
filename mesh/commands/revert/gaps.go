package revert

import (
	"context"
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
)

// noticesInPlace adapts the notices of c, which are those for a new share. A part without a snapshot is not left empty
// if it is live: it stays as it is.
func (p *Plan) noticesInPlace(
	ctx context.Context, o *restore.Order, shares map[string]BoundShare, root BoundShare, c restore.Planned,
) []restore.Notice {
	notices := seq.Filter(c.Notices, func(n restore.Notice) bool {
		return n.Kind != restore.Filtered && n.Kind != restore.RockstorSeesSnapshot
	})
	for _, part := range c.Parts {
		if part.State == nesting.Found || part.Tentative {
			continue
		}
		name := path.Join(root.Name, part.Path)
		isLive := slices.Contains(root.Nested, part.Path) || p.hasSubvolume(ctx, name)
		if !isLive && part.Gap() != nesting.PartMissing {
			continue
		}
		gap := o.NoticeOfGap(c.Choice, part)
		notices = slices.DeleteFunc(notices, func(n restore.Notice) bool {
			isAboutEmptiness := n.Kind == gap.Kind || (isLive && (n.Kind == restore.NoLongerCopied || n.Kind == restore.PartWasFolder))
			return n.Part == gap.Part && isAboutEmptiness
		})
		_, hasTask := shares[name]
		if stays, isNews := p.noticeOfStaying(gap, name, hasTask); isNews {
			notices = append(notices, stays)
		}
	}
	return notices
}

// noticeOfStaying converts the notice of a gap. It reports false if the result lacks nothing: snapper's snapshots are no
// state of the share, and the other appliance of a takeover never had an excluded part.
func (p *Plan) noticeOfStaying(gap restore.Notice, name string, hasTask bool) (_ restore.Notice, isNews bool) {
	isChosen := gap.Gap != nesting.PartMissing && gap.Gap != nesting.PartPaused
	switch {
	case gap.Kind == restore.LayersLeftEmpty:
		return restore.Notice{Kind: restore.LayersStay, Part: gap.Part}, true
	case gap.Kind == restore.SnapperStoreEmpty, isChosen && p.Kind.IsTakeover():
		return restore.Notice{}, false
	}
	stays := restore.Notice{Kind: restore.PartNotReverted, Part: gap.Part, Gap: gap.Gap}
	if hasTask && gap.Moved.Snapshot != "" && !p.Kind.IsTakeover() {
		stays.Next = step.RollBack(name, gap.Moved.Snapshot)
	}
	return stays, true
}

func (p *Plan) hasSubvolume(ctx context.Context, name string) bool {
	_, err := p.Pool.Share(ctx, name)
	return err == nil
}

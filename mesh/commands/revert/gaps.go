package revert

import (
	"context"
	"path"
	"reflect"
	"slices"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
)

// noticesInPlace adapts the notices of c, which are those for a new share. A part without a snapshot is not left empty
// if it is live: it stays as it is.
func (p *Plan) noticesInPlace(
	ctx context.Context, o *restore.Order, shares map[string]BoundShare, root BoundShare, c restore.Planned,
) []finding.Notice {
	notices := seq.Filter(c.Notices, func(n finding.Notice) bool {
		return !finding.Is[finding.Filtered](n) && !finding.Is[finding.RockstorSeesSnapshot](n)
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
		notices = slices.DeleteFunc(notices, func(n finding.Notice) bool {
			isAboutEmptiness := reflect.TypeOf(n.Finding) == reflect.TypeOf(gap.Finding)
			isAboutAbsence := finding.Is[finding.NoLongerCopied](n) || finding.Is[finding.PartWasFolder](n)
			return n.Part == gap.Part && (isAboutEmptiness || isLive && isAboutAbsence)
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
func (p *Plan) noticeOfStaying(gap finding.Notice, name string, hasTask bool) (_ finding.Notice, isNews bool) {
	empty, _ := gap.Finding.(finding.PartLeftEmpty)
	isChosen := empty.Gap != nesting.PartMissing && empty.Gap != nesting.PartPaused
	switch {
	case finding.Is[finding.LayersLeftEmpty](gap):
		return finding.Notice{Part: gap.Part, Finding: finding.LayersStay{}}, true
	case finding.Is[finding.SnapperStoreEmpty](gap), isChosen && p.Kind.IsTakeover():
		return finding.Notice{}, false
	}
	stays := finding.PartNotReverted{Gap: empty.Gap}
	if hasTask && empty.Moved.Snapshot != "" && !p.Kind.IsTakeover() {
		stays.Next = step.RollBack(name, empty.Moved.Snapshot)
	}
	return finding.Notice{Part: gap.Part, Finding: stays}, true
}

func (p *Plan) hasSubvolume(ctx context.Context, name string) bool {
	_, err := p.Pool.Share(ctx, name)
	return err == nil
}

package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// handedOverIn returns every subvolume that the source has handed over inside the share of r. The last
// snapshot of the share may not list them all, for example if it has no provenance.
func (svc *Service) handedOverIn(r inventory.Replica) []model.Part {
	tree := sharetree.Of(svc.Inventory.Among(func(id certs.ID) bool { return id == r.ID.Source }))
	writer, _ := tree.Writer(r.Route())
	outer, isReported := tree.LinkOf(writer)
	if !isReported || !outer.IsInHandover() {
		return nil
	}
	var handedOver []model.Part
	for _, l := range seq.Filter(tree.LinksBetween(r.ID.Source, outer.Target), outer.Carries) {
		rel, isValid := outer.From.PathOfPart(l.From)
		exists := l.Drift == "" || l.Drift == inventory.Diverged
		if isValid && exists && l.IsInHandover() {
			handedOver = append(handedOver, model.Part{Path: rel, Share: l.From.Subvolume})
		}
	}
	slices.SortFunc(handedOver, func(a, b model.Part) int { return cmp.Compare(a.Path, b.Path) })
	return handedOver
}

// spareUnsentParts returns c without the parts that would replace a subvolume which the source never had. A failover
// has put an empty placeholder in its place. It fails if files were saved there, unless the owner accepts that.
func (t *takingOver) spareUnsentParts(
	ctx context.Context, p *revert.Plan, r inventory.Replica, c restore.Choice, shares map[string]revert.BoundShare, root string,
) (restore.Choice, error) {
	own, err := t.Catalog.In(p.Pool).SourceSnapshots(ctx)
	if err != nil {
		return restore.Choice{}, fmt.Errorf("list the snapshots in pool %s: %w", p.Pool.Name, err)
	}
	c.Parts = slices.Clone(c.Parts)
	for i, part := range c.Parts {
		if part.State != nesting.Found {
			continue
		}
		name := path.Join(root, part.Path)
		live, err := p.Pool.Share(ctx, name)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) {
			continue
		}
		if err != nil {
			return restore.Choice{}, fmt.Errorf("inspect %s: %w", name, err)
		}
		isSame := slices.ContainsFunc(shares[name].Tasks, func(own state.Task) bool { return t.table.Of(own).ID == part.Snapshot.ShareID() })
		// If it was sent, the owner has replaced it there on purpose.
		if isSame || restore.DescendsFrom(part.Snapshot, live.UUID) || t.wasSent(own, shares, name) {
			continue
		}
		c.Parts[i].State = nesting.Excluded
		if err := t.reportPlaceholder(ctx, p, r, part, name); err != nil {
			return restore.Choice{}, err
		}
	}
	return c, nil
}

// wasSent reports whether the source had a nested subvolume as a part of the share around it. A copy that began after
// the failover does not count.
func (t *takingOver) wasSent(own []catalog.Entry, shares map[string]revert.BoundShare, name string) bool {
	inner := shares[name]
	if inner.Namesake || len(t.sentBy(inner)) == 0 {
		return false
	}
	isSource := func(place model.Place) bool { return place.Appliance == t.req.Source.ID.String() }
	isInner := func(part model.Part) bool {
		return part.Share == inner.UUID && !slices.ContainsFunc(part.ExcludedAt, isSource)
	}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		bases := t.sentBy(shares[dir])
		for _, e := range own {
			listsInner := !e.Provenance.ListsParts || slices.ContainsFunc(e.Provenance.RequiredParts(), isInner)
			if listsInner && slices.Contains(bases, e.Origin) {
				return true
			}
		}
	}
	return false
}

// sentBy returns the origins of the last snapshots of a subvolume that reached the source.
func (t *takingOver) sentBy(s revert.BoundShare) []btrfs.UUID {
	var bases []btrfs.UUID
	for _, own := range s.Tasks {
		if own.Target == t.req.Source.ID && !own.Base.IsZero() {
			bases = append(bases, own.Base)
		}
	}
	return bases
}

// reportPlaceholder fails, or adds a notice to p, if a part that is left out has files.
func (t *takingOver) reportPlaceholder(ctx context.Context, p *revert.Plan, root inventory.Replica, part nesting.Part, name string) error {
	address := name + "@" + root.From
	if stored, found := p.Finder.StoredReplica(root, part.Share); found {
		address = stored.Address
		files, err := p.Pool.CountChanges(ctx, btrfs.CountRequest{After: stored.Newest().UUID})
		if err != nil {
			return fmt.Errorf("count the files of %s: %w", address, err)
		}
		if files.Added == 0 {
			return nil
		}
	}
	if !t.req.Accept.Missing {
		return problem.Errorf(problem.CodePartMissing, "%s never had the nested subvolume %s, and has saved other files in its place.",
			root.From, name).
			Fact("%s, %s stays as it is, and those files stay in the replica %s", fail.IfMissingAllowed, name, phrase.Replica(address))
	}
	beside := strings.ReplaceAll(name, "/", "-") + "-from-" + root.From
	names, err := t.Restores.Namespace(ctx, p.Pool, beside)
	if err != nil {
		return err
	}
	beside = restore.FreeName(ctx, p.Pool, names, beside)
	p.Notices = append(p.Notices, finding.Notice{Part: part.Path, Finding: finding.PartUnrelated{
		Appliance: root.From, Replica: address, FreeName: beside,
	}})
	return nil
}

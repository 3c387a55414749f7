package api

import (
	"context"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
)

// coverageWarnings looks at the mounts again, and describes the findings that need a decision.
func (a *API) coverageWarnings(ctx context.Context, planned ...string) (warnings []string) {
	found, err := a.svc.Inventory.Findings(ctx, planned)
	if err != nil {
		return []string{"the mounts were not checked: " + err.Error()}
	}
	for _, f := range found {
		if f.NeedsDecision() && f.Kind != coverage.NotMounted {
			warnings = append(warnings, apiview.FindingText(f))
		}
	}
	return warnings
}

// checkMounts describes the mounts that keep clients from seeing some shares, even if the owner has accepted them. It also
// returns the commands that correct them. The shares are given as POOL:NAME.
func (a *API) checkMounts(ctx context.Context, shares ...string) (warnings []string, hints hint.List) {
	named := sharetree.OfNames(shares)
	return a.describeMounts(ctx, shares, func(f coverage.Finding) bool { return named.At(f.Share.Address()).IsCovered() })
}

// staleMounts is like checkMounts for the mounts that a swap has left behind, unless the owner has accepted them.
func (a *API) staleMounts(ctx context.Context, scope syncScope) (warnings []string, hints hint.List) {
	return a.describeMounts(ctx, nil, func(f coverage.Finding) bool {
		isStale := f.Kind != coverage.MountInside && f.Kind != coverage.NotMounted
		return isStale && !f.Accepted && scope.has(f.Share.PoolName, f.Share.Name)
	})
}

func (a *API) describeMounts(ctx context.Context, planned []string, selects func(coverage.Finding) bool) (warnings []string, hints hint.List) {
	found, err := a.svc.Inventory.Findings(ctx, planned)
	if err != nil {
		return []string{"the mounts were not checked: " + err.Error()}, nil
	}
	for _, f := range found {
		if !selects(f) || !f.Kind.IsAboutMount() {
			continue
		}
		if f.Kind != coverage.NotMounted {
			warnings = append(warnings, apiview.FindingText(f))
		}
		if f.Kind != coverage.MountInside {
			hints = append(hints, apiview.MountHint(f))
		}
	}
	return warnings, hints
}

// withMounts adds the result of checkMounts to an operation that has ended.
func (a *API) withMounts(ctx context.Context, o control.Operation, shares ...string) control.Operation {
	if o.EndedAt.IsZero() {
		return o
	}
	warnings, hints := a.checkMounts(ctx, shares...)
	addWarnings(&o, hint.Sentences(phrase.Each(warnings)))
	o.Next = hints
	if o.Error != nil { // clients show only the error
		o.Error.Hints = slices.Concat(o.Error.Hints, hints)
	}
	return o
}

// wrongMountsOf is like checkMounts for a restored path that is a whole share, and joins both results.
func (a *API) wrongMountsOf(ctx context.Context, restored string) []phrase.Text {
	for _, pool := range a.Engine.Pools.List() {
		if pool.Path != path.Dir(restored) {
			continue
		}
		share := pool.Name + ":" + path.Base(restored)
		warnings, hints := a.describeMounts(ctx, []string{share}, func(f coverage.Finding) bool {
			return f.Share.Address() == share && f.Kind != coverage.MountInside // see mountsBelow
		})
		sentences := phrase.Each(warnings)
		for _, h := range hints {
			sentences = append(sentences, h.Sentence())
		}
		return sentences
	}
	return nil
}

// mountsBelow describes the known mounts that a restore into a directory does not enter.
func (a *API) mountsBelow(dir string) (warnings []string) {
	for _, f := range a.svc.Inventory.ReportOf(a.Me).Findings {
		if f.Kind != coverage.MountInside {
			continue
		}
		covered := path.Join(f.Share.Path, f.Folder)
		isBelow := covered != dir && nesting.Contains(dir, covered)
		hidesIt := f.Mount.Path != covered && nesting.Contains(covered, dir)
		if isBelow || hidesIt {
			warnings = append(warnings, apiview.FindingText(f))
		}
	}
	return warnings
}

// uncopiedNotes returns the note about data outside the shares, once this appliance copies any or has a policy.
func (a *API) uncopiedNotes(ctx context.Context, st control.Status, removedVaults []string, hasPolicy bool) ([]control.Condition, error) {
	if !hasPolicy && !slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.Enabled && !t.LocalOnly && !t.Relay }) {
		return nil, nil
	}
	found, err := a.svc.Inventory.Uncopied(ctx, slices.Concat(a.vaultDirectories(), removedVaults))
	if err != nil {
		return nil, err
	}
	text := apiview.UncopiedText(found)
	if text == "" {
		return nil, nil
	}
	fix := hint.NoticeDismiss.For(warncode.DataUncopied).Remark("if it needs no copy; otherwise move it into a share")
	return []control.Condition{apiview.Condition(warncode.DataUncopied, "", hint.List{fix}, "%s.", text)}, nil
}

// uncopiedBy describes the files that a policy cannot copy. disks are the mount points to which it copies.
func (a *API) uncopiedBy(ctx context.Context, p control.Policy, disks []string) []string {
	var selected []string
	for _, s := range p.Selected {
		selected = append(selected, s.Pool+":"+s.Share)
	}
	sentences := slices.Concat(a.coverageWarnings(ctx, selected...), a.unselectableParts(ctx, p))
	found, err := a.svc.Inventory.Uncopied(ctx, slices.Concat(a.vaultDirectories(), disks))
	if err != nil {
		return append(sentences, "the other disks were not checked: "+err.Error())
	}
	found.ReadOnly = slices.DeleteFunc(found.ReadOnly, func(dir string) bool { // its task may be too new for the report
		return slices.ContainsFunc(p.Selected, func(s control.PolicyShare) bool {
			v, _ := a.Engine.Pools.Named(s.Pool)
			return path.Join(v.Path, s.Share) == dir
		})
	})
	if text := apiview.UncopiedText(found); text != "" {
		sentences = append(sentences, text)
	}
	return sentences
}

// unselectableParts describes the subvolumes inside the shares of a policy that it neither selects nor skips. They are
// outside the path of their pool.
func (a *API) unselectableParts(ctx context.Context, p control.Policy) (sentences []string) {
	type address struct{ pool, share string }
	isSelected := map[address]bool{}
	isAccountedFor := map[address]bool{}
	for _, s := range p.Selected {
		isSelected[address{s.Pool, s.Share}] = true
		isAccountedFor[address{s.Pool, s.Share}] = true
	}
	for _, s := range p.Skipped {
		isAccountedFor[address{s.Pool, s.Share}] = true
	}
	for _, t := range a.svc.Inventory.ReportOf(a.Me).Tasks {
		if t.Phase.Runs() {
			isAccountedFor[address{t.PoolName, t.ShareName}] = true
		}
	}
	for _, s := range a.sharesWith(ctx, nil) {
		if !isSelected[address{s.Pool, s.Name}] {
			continue
		}
		var parts []string
		for _, part := range s.Nested {
			at := address{s.Pool, s.Name + "/" + part}
			if !isAccountedFor[at] && !model.IsTransient(at.share) && !model.MatchesShare(p.Exclude, at.pool, at.share) {
				isAccountedFor[at] = true
				parts = append(parts, part)
			}
		}
		if len(parts) > 0 {
			sentences = append(sentences, shell.Plain(s.Name+": "+btrfs.NestedWarning(parts)))
		}
	}
	return sentences
}

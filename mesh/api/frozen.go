package api

import (
	"context"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
)

// frozenNotes returns a note for each read-only share that a failback has left behind.
func (a *API) frozenNotes(ctx context.Context) []control.Condition {
	var notes []control.Condition
	gaps := a.Engine.Pools.Each(ctx, func(p *pools.Pool) error {
		frozen, err := a.svc.Tasks.FrozenShares(ctx, p)
		if err != nil {
			return err
		}
		for _, s := range frozen {
			var hints hint.List
			if !a.enclosesReplicated(p.Name, s.Name) {
				hints = a.thawAndDeleteHint(s)
			}
			notes = append(notes, apiview.Condition(warncode.ShareByProduct, phrase.Sprintf("%s:%s", p.Name, s.Name), hints,
				"%s is read-only and is not replicated: %s.", s.Name, apiview.SkipReason(placement.MovedAside)))
		}
		return nil
	})
	for _, gap := range gaps { // status reports an unreadable pool by itself
		a.Log.Debug("former shares not listed", "pool", gap.Pool, "reason", gap.Reason)
	}
	return notes
}

// thawAndDeleteHint returns the command that deletes a read-only share, or nothing if it is not mounted.
// btrfs deletes a subvolume only if it has no others inside it and the one around it is writable.
func (a *API) thawAndDeleteHint(s btrfs.Share) hint.List {
	if s.Path == "" {
		return nil
	}
	paths := []string{s.Path}
	for _, nested := range s.Nested {
		paths = append(paths, path.Join(s.Path, nested))
	}
	var commands hint.List
	outline := sharetree.OfNames(paths)
	for _, dir := range paths {
		if len(outline.At(dir).Parts()) > 0 {
			commands = append(commands, hint.Shell("sudo btrfs property set -ts %s ro false", dir))
		}
	}
	slices.Reverse(paths)
	commands = append(commands, hint.Shell("sudo btrfs subvolume delete", paths...))
	return a.unmountAndDeleteHint(s.Path, hint.All(commands...))
}

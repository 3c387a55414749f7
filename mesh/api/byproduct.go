package api

import (
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
)

// copyNote returns the note about a restored or moved-aside share. now is its present state, and shares are all that exist.
func (a *API) copyNote(b policy.ByProduct, now control.Share, shares []control.Share) control.Condition {
	subject := now.Pool + ":" + now.Name
	reason := apiview.SkipReason(b.Reason)
	successor, hasSuccessor := findShare(shares, now.Pool, b.Share.Successor)
	stranded := inventory.LeftBehind(now.Name, now.Nested, successor.Nested)
	if !hasSuccessor || len(stranded) == 0 {
		return apiview.Condition(warncode.ShareByProduct, phrase.Of(subject), append(hint.List{a.svc.View.KeepHint(b)}, a.deleteHint(now)...),
			"%s is not replicated: %s.", now.Name, reason)
	}
	hints := append(apiview.MoveBackHints(now.Path, successor.Path, stranded...), a.svc.View.KeepHint(b))
	return apiview.Condition(warncode.ShareByProduct, phrase.Of(subject), hints,
		"%s is not replicated: %s. It still has nested subvolumes that %s lacks: %s.", now.Name, reason, successor.Name, btrfs.Some(stranded))
}

func findShare(shares []control.Share, pool, name string) (control.Share, bool) {
	i := slices.IndexFunc(shares, func(s control.Share) bool { return s.Name == name && s.Pool == pool })
	if i < 0 {
		return control.Share{}, false
	}
	return shares[i], true
}

// isAwaited reports whether s is a restored copy that is meant to take the place of a share that is gone.
func (a *API) isAwaited(s control.Share) bool {
	return s.Path != "" && slices.ContainsFunc(a.svc.Inventory.ReportOf(a.Me).Tasks, func(t inventory.Task) bool {
		return t.Absence.Swap.Restored == s.Path
	})
}

// hasStrandedWarning reports whether the monitor reports a part in a moved-aside share, so that a note would repeat it.
func (a *API) hasStrandedWarning(old btrfs.UUID) bool {
	return slices.ContainsFunc(a.svc.Inventory.ReportOf(a.Me).Tasks, func(t inventory.Task) bool {
		return slices.ContainsFunc(t.Stranded, func(part inventory.StrandedPart) bool { return part.Old.UUID == old })
	})
}

// isInUse reports whether the monitor reports files that were saved in a by-product, so that a note would repeat it.
func (a *API) isInUse(byProduct btrfs.UUID) bool {
	return slices.ContainsFunc(a.svc.Inventory.ReportOf(a.Me).Findings, func(f coverage.Finding) bool {
		return f.Kind == coverage.ByProductChanged && f.Other.UUID == byProduct
	})
}

// deleteHint returns the command that deletes a by-product, or nothing if it is not mounted or has data in use inside.
func (a *API) deleteHint(s control.Share) hint.List {
	if s.Path == "" || a.enclosesReplicated(s.Pool, s.Name) || a.hasUncoveredFiles(s) {
		return nil
	}
	paths := []string{s.Path}
	for _, nested := range s.Nested {
		paths = append(paths, path.Join(s.Path, nested))
	}
	slices.Reverse(paths)
	return a.unmountAndDeleteHint(s.Path, hint.Shell("sudo btrfs subvolume delete", paths...))
}

// unmountAndDeleteHint completes the command that deletes the subvolume at dir. It returns nothing if the mounts are unknown.
func (a *API) unmountAndDeleteHint(dir string, command hint.Hint) hint.List {
	mountPoints, err := inventory.MountsOf(dir)
	if err != nil {
		a.Log.Warn("mounts not listed", "err", err)
		return nil
	}
	return hint.List{apiview.DeleteHint(mountPoints, command)}
}

// enclosesReplicated reports whether a running task copies a subvolume inside a local share.
func (a *API) enclosesReplicated(pool, share string) bool {
	own := sharetree.Arrange(a.svc.Inventory.ReportOf(a.Me).Tasks, func(t inventory.Task) (string, string) { return t.PoolName, t.ShareName })
	return slices.ContainsFunc(own.At(pool, share).Inside(), func(t inventory.Task) bool { return t.Phase.Runs() && !t.IsGone() })
}

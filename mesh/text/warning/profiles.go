package warning

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/apiview"
)

// profileConditions reports the chunks that have less redundancy than the rest of a pool. Empty ones are only a notice.
func profileConditions(pool, path string, h btrfs.Health) (list []control.Condition) {
	hints := hint.List{convertAll(path, h.Space)}
	hasWeakMetadata := slices.ContainsFunc(h.Weak, func(w btrfs.Weak) bool { return w.Kind == "metadata" })
	for _, w := range h.Weak {
		subject := pool + " " + w.Kind
		switch {
		case w.Kind != btrfs.SystemKind:
			list = append(list, apiview.Condition(warncode.PoolMixedProfiles, phrase.Of(subject), hints,
				"part of the %s of pool %s is stored as %s, which has less redundancy than the rest, %s.", w.Kind, pool, w.Profile, w.Rest))
		case hasWeakMetadata, h.BalanceRunning: // the conversion of the metadata includes them
		default:
			list = append(list, apiview.Condition(warncode.PoolMixedProfiles, phrase.Of(subject), hints,
				"the system chunk of pool %s, without which it cannot be mounted, is stored as %s instead of %s.", pool, w.Profile, w.Rest))
		}
	}
	if len(h.Weak) == 0 && len(h.Leftovers) > 0 && !h.BalanceRunning {
		list = append(list, apiview.Condition(warncode.PoolLeftoverProfiles, phrase.Of(pool), hints,
			"pool %s has empty %s chunks beside its %s ones; nothing is at risk.", pool, h.Leftovers[0].Profile, h.Leftovers[0].Rest))
	}
	return list
}

// convertAll returns the command that gives every chunk the most redundant profile of its kind. It rewrites no others.
func convertAll(path string, s btrfs.Space) hint.Hint {
	return hint.Shell("sudo btrfs balance start -dconvert=%s,soft -mconvert=%s,soft %s", s.Profile, s.MetadataProfile, path)
}

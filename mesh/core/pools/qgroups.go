package pools

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// quotaInspector extends [Shares] for pools that can have quota groups.
type quotaInspector interface {
	QuotaConflict(ctx context.Context, share btrfs.Share) (btrfs.QuotaConflict, error)
}

var _ quotaInspector = (*btrfs.Pool)(nil)

// QuotaProblem describes the inconsistent quotas of a pool.
func QuotaProblem(pool string, health btrfs.QuotaHealth) string {
	effect := "its usage figures are wrong"
	if health == btrfs.QuotasUnenforced {
		effect = "its quota limits may not be enforced"
	}
	return fmt.Sprintf("the btrfs quotas of pool %s are inconsistent, so %s", pool, effect)
}

func rescanHint(path string) hint.Hint { return hint.Shell("sudo btrfs quota rescan -w %s", path) }

// QuotaHints returns the fixes for inconsistent quotas in the pool at path: an immediate one, and a lasting one if
// there are suspects; see [btrfs.Health.SuspectGroups].
func QuotaHints(path string, suspects []string) hint.List {
	if len(suspects) == 0 {
		return hint.List{rescanHint(path)}
	}
	intro := phrase.Sprintf("if that does not last, take the replicated shares out of quota group %s with btrfs qgroup remove; "+
		"to list the members", btrfs.Some(suspects))
	return hint.List{rescanHint(path), hint.Shell("sudo btrfs qgroup show -pr %s", path).Intro(intro)}
}

// QuotaWarnings returns a warning with its fix if the pool's quotas are inconsistent, and another if
// snapshots of share will invalidate them.
func (p *Pool) QuotaWarnings(ctx context.Context, share btrfs.Share) (warnings []string, err error) {
	inspector, ok := p.direct().Shares.(quotaInspector)
	if !ok {
		return nil, nil
	}
	health, err := p.Health()
	if err != nil {
		return nil, err
	}
	if health.Quotas != btrfs.QuotasValid {
		warnings = append(warnings, QuotaProblem(p.Name, health.Quotas)+"; to fix that: "+rescanHint(p.Path).String())
	}
	conflict, err := inspector.QuotaConflict(ctx, share)
	if err != nil || conflict.Reason == "" {
		return warnings, err
	}
	fix := "to correct them until the next snapshot: " + rescanHint(p.Path).String()
	if len(conflict.Removable) > 0 {
		remove := hint.Shell("sudo btrfs qgroup remove %s %s %s", fmt.Sprint("0/", share.ID), conflict.Removable[0], p.Path)
		fix = "to take it out of a group, whose limit then no longer covers it: " + remove.String()
	}
	return append(warnings, fmt.Sprintf("each snapshot of %s invalidates the btrfs quotas of pool %s, because %s; %s",
		share.Name, p.Name, conflict.Reason, fix)), nil
}

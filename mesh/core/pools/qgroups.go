package pools

import (
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
)

// quotaInspector extends [Shares] for pools that can have quota groups.
type quotaInspector interface {
	QuotaConflict(share btrfs.Share) (string, error)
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

// QuotaHints returns the fixes for inconsistent quotas in the pool at path: an immediate and a
// lasting one.
func QuotaHints(path string) (rescan hint.Hint, lasting hint.Hint) {
	return hint.Shell("sudo btrfs quota rescan -w %s", path),
		hint.Shell("sudo btrfs qgroup show -pr %s", path).
			Intro("if that does not last, take the replicated shares out of higher quota groups with btrfs qgroup remove; to list them")
}

// QuotaWarnings returns a warning with its fix if the pool's quotas are inconsistent, and another if
// snapshots of share will invalidate them.
func (p *Pool) QuotaWarnings(share btrfs.Share) (warnings []string, err error) {
	inspector, ok := p.direct().Shares.(quotaInspector)
	if !ok {
		return nil, nil
	}
	health, err := p.Health()
	if err != nil {
		return nil, err
	}
	rescan, _ := QuotaHints(p.Path)
	if health.Quotas != btrfs.QuotasValid {
		warnings = append(warnings, QuotaProblem(p.Name, health.Quotas)+"; to fix that: "+rescan.String())
	}
	conflict, err := inspector.QuotaConflict(share)
	if conflict != "" {
		remove := hint.Shell("sudo btrfs qgroup remove %s GROUP %s", fmt.Sprint("0/", share.ID), p.Path)
		warnings = append(warnings, fmt.Sprintf("each snapshot of %s invalidates the btrfs quotas of pool %s, because %s; "+
			"to take it out of a group, whose limit then no longer covers it: %s", share.Name, p.Name, conflict, remove))
	}
	return warnings, err
}

package recovery

import (
	"context"
	"slices"
	"strings"

	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/shares"
)

// A share may return from a time at which one of its parts was a folder. That folder stays. The part keeps its tasks, so
// status offers its last copy until the owner archives them.

// staysFolder reports whether the share around s has, or will have, a folder in its place. An owner who names s asks for the
// subvolume nevertheless.
func (svc *Service) staysFolder(ctx context.Context, p *recoveryPlan, s *lostShare) (bool, error) {
	if s.outer != nil || !s.present.IsZero() || slices.Contains(p.options.Shares, s.name) {
		return false, nil
	}
	pool, leave, err := svc.lookAt(ctx, s.pool)
	if err != nil {
		return false, err
	}
	defer leave()
	for _, outer := range outlineOf(p.shares).At(s.name).Around() {
		x := svc.Restores.NewFetcher(p.finderOf(outer), pool, restore.Progress{})
		if outer.pool.Name == s.pool.Name && x.HasFolder(ctx, outer.planned.Choice, strings.TrimPrefix(s.name, outer.name+"/")) {
			return true, nil
		}
	}
	if !restore.IsFolder(ctx, pool, s.localName()) {
		return false, nil
	}
	around, err := shares.Enclosing(ctx, pool, s.localName())
	return len(around) > 0, err
}

// folderNotice says that s stays a folder. task restores the last copy of the subvolume, and is empty if there is none.
func (s *lostShare) folderNotice(task string) finding.Notice {
	return finding.Notice{Share: s.name, Finding: finding.StaysFolder{
		Pool: s.pool.Name, Last: finding.LastCopy{Share: s.name, Task: task},
	}}
}

package policy

import (
	"context"
	"slices"

	"btrmesh/mesh/facts/placement"
)

// Exclude takes a share out of every policy that selects it, and returns their names. That archives their tasks for it.
func (svc *Service) Exclude(ctx context.Context, share placement.Share, dry bool) ([]string, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	svc.look(ctx, &r)
	var changed []string
	for _, p := range slices.Clone(r.policies) {
		if !placement.Selects(p, share) {
			continue
		}
		req := Request{Name: p.Name, Exclude: append(slices.Clone(p.Exclude), literals(share)[0]), excludesDeleted: true}
		if _, err := svc.storeEdit(ctx, &r, req, dry); err != nil {
			return nil, err
		}
		changed = append(changed, p.Name)
	}
	if !dry && len(changed) > 0 {
		svc.reconcile(ctx, r, false)
	}
	return changed, nil
}

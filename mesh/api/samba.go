package api

import (
	"context"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/samba"
)

// Samba returns the configuration that shows the snapshots of a share or replica as Previous Versions.
func (a *API) Samba(ctx context.Context, req control.SambaRequest) (control.SambaView, error) {
	subject, err := a.findSubject(ctx, req.Share)
	if err != nil {
		return control.SambaView{}, err
	}
	if r := subject.Replica; r != nil {
		if err := requireBtrfs(r.Pool.Name); err != nil {
			return control.SambaView{}, err
		}
		return samba.ForReplica(r.Pool.Path, r.Address, r.Path)
	}
	t := subject.Tasks[0]
	pool, share, err := a.FindShare(ctx, t.PoolName+":"+t.Share)
	if err != nil {
		return control.SambaView{}, err
	}
	return samba.ForShare(pool.Path, share)
}

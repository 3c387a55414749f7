package places

import (
	"context"
	"errors"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/replication/thinning"
)

// Forecast asks a place what thinning would do for the runs that it has refused.
func (svc *Service) Forecast(ctx context.Context, holder certs.ID, q thinning.Question) (thinning.Forecast, error) {
	switch {
	case holder == svc.Me && model.IsVault(q.Pool):
		return svc.ForecastInVault(ctx, q)
	case holder == svc.Me:
		return svc.ForecastInPool(ctx, svc.Me, q)
	}
	answer, err := Read[thinning.Forecast](ctx, svc.Contact, holder, Request{Section: Thinning, Thinning: q})
	if err != nil {
		return thinning.Forecast{}, err
	}
	if len(answer.Items) != 1 {
		return thinning.Forecast{}, errors.New("the answer has no forecast")
	}
	return answer.Items[0], nil
}

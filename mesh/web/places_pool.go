package web

import (
	"errors"
	"net/http"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/apiview"
)

type shownPools struct {
	Pools      []control.Pool
	Shares     paged[control.Share]
	Appliances []control.Appliance     // excludes this appliance
	Tasks      map[string]control.Task // by name
	Refusals   []apiview.Refusal
}

func (s *Server) pools(r *http.Request) (any, error) {
	pools, err := withoutVaults(s.API.LocalPools(r.Context()))
	shares, sharesErr := s.API.Shares(r.Context(), control.Where{})
	others, othersErr := s.otherAppliances(r.Context())
	tasks, tasksErr := s.API.Tasks(r.Context(), control.TasksRequest{})
	byName := map[string]control.Task{}
	for _, t := range tasks {
		byName[t.Name] = t
	}
	rows := paginate(r, shares, func(share control.Share) string { return share.Pool + ":" + share.Name })
	return shownPools{pools, rows, others, byName, s.API.Refusals()}, errors.Join(err, sharesErr, othersErr, tasksErr)
}

// Ungranted lists the appliances that have no access to a pool.
func (p shownPools) Ungranted(pool control.Pool) []control.Appliance {
	return seq.Filter(p.Appliances, func(a control.Appliance) bool { return grantOf(pool, a.Name) == nil })
}

// grantOf returns the grant of an appliance in a pool, or nil.
func grantOf(pool control.Pool, appliance string) *control.Grant {
	for _, g := range pool.ReceivesFrom {
		if g.Appliance == appliance {
			return &g
		}
	}
	return nil
}

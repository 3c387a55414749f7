package web

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
	"btrmesh/mesh/control"
)

func (s *Server) replicas(r *http.Request) (any, error) {
	all, err := s.API.Replicas(r.Context(), control.Where{})
	return paginate(r, all, func(one control.Replica) string { return fmt.Sprintln(one.Address, one.Task, one.State) }), err
}

// replicaOf returns the replica with exactly the address that a request names.
func (s *Server) replicaOf(r *http.Request) (control.Replica, error) {
	all, err := s.API.Replicas(r.Context(), control.Where{})
	address := param(r, "replica")
	if i := slices.IndexFunc(all, func(one control.Replica) bool { return one.Address == address }); i >= 0 {
		return all[i], nil
	}
	return control.Replica{}, cmp.Or[error](err, fail.ReplicaNotFound(address, ""))
}

type shownReplica struct {
	control.Replica
	Timeline   pointList
	Operations []control.Operation
}

func (s *Server) replica(r *http.Request) (any, error) {
	replica, err := s.replicaOf(r)
	if err != nil {
		return nil, err
	}
	shown := shownReplica{Replica: replica}
	shown.Operations = seq.Filter(s.API.Operations(), func(o control.Operation) bool { return o.Subject == replica.Address })
	shown.Timeline, err = s.timelineOf(r, subject{Address: replica.Address, Replica: &replica})
	return shown, err
}

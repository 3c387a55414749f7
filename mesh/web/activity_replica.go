package web

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/apiview"
)

type shownReplicas struct {
	paged[control.Replica]
	History runHistory // includes first runs, which have no replica yet
}

func (s *Server) replicas(r *http.Request) (any, error) {
	all, err := s.API.Replicas(r.Context(), control.Where{})
	if err != nil {
		return nil, err
	}
	history, err := readRunHistory(r, s.API.History, control.HistoryRequest{Receive: true})
	if err != nil {
		return nil, err
	}
	history.Refusals = s.API.Refusals()
	text := func(one control.Replica) string { return fmt.Sprintln(one.Address, one.Task, one.Health.State) }
	return shownReplicas{paginate(r, all, text), history}, nil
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
	History    runHistory
	Operations []control.Operation
}

func (s *Server) replica(r *http.Request) (any, error) {
	replica, err := s.replicaOf(r)
	if err != nil {
		return nil, err
	}
	history, err := readRunHistory(r, s.API.ReceiveHistory, control.HistoryRequest{Replica: replica.Address, Receive: true})
	if err != nil {
		return nil, err
	}
	history.Refusals = seq.Filter(s.API.Refusals(), func(refused apiview.Refusal) bool {
		return refused.Source == replica.Source && refused.Pool == replica.Pool && string(refused.Key) == replica.Share
	})
	shown := shownReplica{Replica: replica, History: history}
	shown.Operations = seq.Filter(s.API.Operations(), func(o control.Operation) bool { return o.Subject == replica.Address })
	shown.Timeline, err = s.timelineOf(r, subject{Address: replica.Address, Replica: &replica})
	return shown, err
}

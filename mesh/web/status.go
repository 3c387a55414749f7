package web

import (
	"net/http"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/seq"
)

type shownDoctor struct {
	Checks    []control.Check
	Dismissed []control.Notice
}

func (s *Server) doctor(r *http.Request) (any, error) {
	checks, err := s.API.Doctor(r.Context(), control.DoctorRequest{})
	if err != nil {
		return nil, err
	}
	notices, err := s.API.Notices(r.Context(), control.None{})
	return shownDoctor{checks, seq.Filter(notices, func(n control.Notice) bool { return n.Dismissed })}, err
}

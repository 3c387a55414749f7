package web

import (
	"net/http"

	"btrmesh/mesh/core/control"
)

func (s *Server) setService(r *http.Request) (*form, error) {
	if param(r, "on") == "" {
		return button("Turn replication off", s.API.Service, control.SetService{}), nil
	}
	return button("Turn replication on", s.API.Service, control.SetService{On: true}), nil
}

func (s *Server) dismissNotice(r *http.Request) (*form, error) {
	req := control.DismissNotice{Code: param(r, "code"), Subject: param(r, "subject"), Undo: param(r, "undo") != ""}
	if req.Undo {
		return button("Show the notice again", s.API.DismissNotice, req), nil
	}
	return button("Dismiss the notice", s.API.DismissNotice, req), nil
}

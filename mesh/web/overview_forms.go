package web

import (
	"net/http"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

func (s *Server) setService(r *http.Request) (*form.Form, error) {
	if param(r, "on") == "" {
		return form.OneButton("Turn replication off", s.API.Service, control.SetService{}), nil
	}
	return form.OneButton("Turn replication on", s.API.Service, control.SetService{On: true}), nil
}

func (s *Server) dismissNotice(r *http.Request) (*form.Form, error) {
	req := control.DismissNotice{Code: param(r, "code"), Subject: param(r, "subject"), Undo: param(r, "undo") != ""}
	if req.Undo {
		return form.OneButton("Show the notice again", s.API.DismissNotice, req), nil
	}
	return form.OneButton("Dismiss the notice", s.API.DismissNotice, req), nil
}

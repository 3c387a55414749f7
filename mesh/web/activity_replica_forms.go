package web

import (
	"context"
	"net/http"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

func (s *Server) deleteReplica(r *http.Request) (*form.Form, error) {
	address := param(r, "replica")
	would, err := s.API.DeleteReplica(r.Context(), control.DeleteReplica{Replica: address, Dry: dryRun})
	if err != nil {
		return nil, err
	}
	intro := []phrase.Text{phrase.Sprintf("This permanently deletes %s from %s. The newest is from %s.",
		say.ReplicaContents(would, "restore point"), poolPhrase(would.Pool), s.locale().When(would.TakenAt))}
	if would.LastCopy {
		intro = append(intro, "Warning: neither the share nor another copy that is as new was found.")
	}
	if warning := say.OnlyBackupOfIgnored(would); warning != "" {
		intro = append(intro, phrase.Sprintf("Warning: %s.", warning))
	}
	intro = append(intro, s.locale().lostHistory(would.History)...)
	name := s.locale().CopyName(address)
	return &form.Form{
		Title: "Delete " + name + "?", Intro: intro, Button: "Delete copy", Danger: true,
		Fields: []*form.Field{form.Confirmation(address)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.DeleteReplica(ctx, control.DeleteReplica{Replica: address})
			return form.Outcome{Notice: phrase.Sprintf("Deleted %s", name), Next: "/receive"}, err
		},
	}, nil
}

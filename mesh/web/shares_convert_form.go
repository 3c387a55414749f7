package web

import (
	"context"
	"net/http"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

func (s *Server) convertFolder(*http.Request) (*form.Form, error) {
	var req control.ConvertFolder
	folder := &form.Field{
		Name: "folder", Label: "Folder", Help: "Its full path, such as /tank/music.", Read: form.Into(&req.Path, form.Verbatim),
	}
	form.RequireInput(folder)
	return &form.Form{
		Title: "Turn a folder into a share", Button: "Convert",
		Intro:  []phrase.Text{"The folder keeps its path and its files. Stop the programs that use it first."},
		Fields: []*form.Field{folder},
		DryRun: func(ctx context.Context) ([]control.Fact, error) {
			would, err := s.API.ConvertFolder(ctx, control.ConvertFolder{Path: req.Path, Dry: dryRun})
			if err != nil {
				return nil, err
			}
			facts := []control.Fact{{Name: "effect", Text: phrase.Of(s.plannedEffect(would.Plan)[0])}}
			if would.Plan != nil {
				facts = append(facts, would.Plan.Facts...)
			}
			return facts, nil
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return s.jobs.runAs(ctx, &job{Title: "Converting " + req.Path}, func(ctx context.Context, _ *job) (form.Outcome, error) {
				c, err := s.API.ConvertFolder(ctx, req)
				if err != nil {
					return form.Outcome{}, err
				}
				notice, files := say.Converted(c)
				out := form.Outcome{Notice: phrase.Of(notice), Files: files}
				if !c.HasTask && !c.Unchanged {
					out.Hints = hint.List{hint.Protect.For(c.Share)}
				}
				return out, nil
			})
		},
	}, nil
}

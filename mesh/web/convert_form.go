package web

import (
	"context"
	"net/http"

	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func (s *Server) convertFolder(*http.Request) (*form, error) {
	var req control.ConvertFolder
	return &form{
		Title: "Turn a folder into a share", Button: "Convert",
		Intro: []string{"The folder keeps its path and its files. Stop the programs that use it first."},
		Fields: []*field{{
			Name: "folder", Label: "Folder", Help: "Its full path, such as /tank/music.", read: into(&req.Path, required),
		}},
		preview: func(ctx context.Context) ([]control.Fact, error) {
			would, err := s.API.ConvertFolder(ctx, control.ConvertFolder{Path: req.Path, Dry: dryRun})
			if err != nil {
				return nil, err
			}
			facts := []control.Fact{{Name: "effect", Text: s.plannedEffect(would.Plan)[0]}}
			if would.Plan != nil {
				facts = append(facts, would.Plan.Facts...)
			}
			return facts, nil
		},
		submit: func(ctx context.Context) (outcome, error) {
			return s.jobs.runAs(ctx, &job{Title: "Converting " + req.Path}, func(ctx context.Context, _ *job) (outcome, error) {
				c, err := s.API.ConvertFolder(ctx, req)
				if err != nil {
					return outcome{}, err
				}
				var out outcome
				out.Notice, out.Files = say.Converted(c)
				if !c.HasTask && !c.Unchanged {
					out.Hints = []string{shell.Command("sudo btrmesh protect %s", c.Share)}
				}
				return out, nil
			})
		},
	}, nil
}

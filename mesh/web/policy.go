package web

import (
	"io"
	"mime"
	"net/http"
	"strings"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/say"
)

type shownPolicy struct {
	control.Policy
	Selection, Targets string
	Complete           int // selected shares that have all their copies
	Settings           []control.Fact
	Page               paged[control.PolicyShare]
}

func showPolicy(r *http.Request, p control.Policy) shownPolicy {
	settings := describeSettings(p.TaskSettings, false)
	if len(p.Holders) > 0 {
		settings = append(settings, control.Fact{Name: "Holders", Text: strings.Join(p.Holders, ", ")})
	}
	return shownPolicy{
		Policy: p, Selection: say.Selection(p), Targets: say.Targets(p), Settings: settings,
		Complete: len(seq.Filter(p.Selected, func(share control.PolicyShare) bool {
			return share.Copies >= p.WantedCopies() && share.Shortage == ""
		})),
		Page: paginate(r, p.Selected, func(share control.PolicyShare) string { return share.Share }),
	}
}

func (s *Server) policies(r *http.Request) (any, error) {
	all, err := s.API.Policies(r.Context(), control.None{})
	var shown []shownPolicy
	for _, p := range all {
		shown = append(shown, showPolicy(r, p))
	}
	return shown, err
}

func (s *Server) policy(r *http.Request) (any, error) {
	p, err := s.API.Policy(r.Context(), control.PolicyRequest{Policy: param(r, "policy")})
	return showPolicy(r, p), err
}

// export serves the policies, tasks and grants as a TOML attachment.
func (s *Server) export(w http.ResponseWriter, r *http.Request) {
	text, err := s.API.Export(r.Context(), control.None{})
	if err != nil {
		s.fail(w, r, control.AsError(err))
		return
	}
	name := "btrmesh-" + s.API.Name() + ".toml"
	w.Header().Set("Content-Type", "application/toml")
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	io.WriteString(w, text) //nolint:errcheck // a write error means that the client is gone
}

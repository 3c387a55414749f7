package web

import (
	"cmp"
	"net/http"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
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
	st, err := s.API.Status(r.Context(), control.StatusRequest{})
	if err != nil {
		return nil, err
	}
	// The first finding about the shares is the verdict, whose headline counts them as the other pages do.
	i := slices.IndexFunc(checks, func(c control.Check) bool { return c.Name == protectionCheck })
	if i >= 0 && st.Verdict.Headline != "" && checks[i].Text.String() == st.Verdict.Text+"." {
		checks[i].Text = phrase.Sprintf("%s.", st.Verdict.Headline)
	}
	notices, err := s.API.Notices(r.Context(), control.None{})
	return shownDoctor{checks, seq.Filter(notices, func(n control.Notice) bool { return n.Dismissed })}, err
}

const protectionCheck = "protection"

// checkTitles names the checks for people. A check without an entry keeps its name.
var checkTitles = map[string]string{
	"daemon": "Automatic restart", "kernel": "Kernel", "privileges": "Privileges", "state": "Database", "pools": "Pools",
	"udp-buffers": "Network buffers", "clock": "Clock", "port": "Network address", "service": "Replication switch",
	"vaults": "Vaults", "members": "Pairing", "reach": "Connections", "data": "Data transfer", "version": "Versions",
	"grants": "Access to other pools", "base": "Common restore points", "late": "Schedules", "replicas": "Copies kept here",
	"alerts": "Alerts", "gateways": "Gateways", protectionCheck: "Safety of shares",
}

// finding holds the results of a check that are equally bad.
type finding struct {
	Texts []phrase.Text
	Fixes hint.List
	Title string
	Tone  tone
	Word  string
}

func findingOf(c control.Check) finding {
	f := finding{Title: cmp.Or(checkTitles[c.Name], c.Name), Tone: good, Word: "Passed"}
	switch {
	case c.Result == control.CheckFail:
		f.Tone, f.Word = bad, "Failed"
	case c.Result == control.CheckWarn:
		f.Tone, f.Word = warn, "Warning"
	case c.Result == control.CheckSkip:
		f.Tone, f.Word = idle, "Not checked"
	case c.Text != "":
		f.Tone, f.Word = idle, "Note"
	}
	return f
}

func (d shownDoctor) withTones(tones ...tone) (list []finding) {
	for _, t := range tones {
		for _, c := range d.Checks {
			f := findingOf(c)
			if f.Tone != t {
				continue
			}
			i := slices.IndexFunc(list, func(other finding) bool { return other.Title == f.Title && other.Tone == t })
			if i < 0 {
				i = len(list)
				list = append(list, f)
			}
			list[i].Texts = append(list[i].Texts, c.Text)
			list[i].Fixes = append(list[i].Fixes, c.Fixes...).Unique()
		}
	}
	return list
}

// Findings returns the checks that have something to say, the worst first.
func (d shownDoctor) Findings() []finding { return d.withTones(bad, warn, idle) }

// Passed returns the other checks.
func (d shownDoctor) Passed() []finding { return d.withTones(good) }

// Problems counts the failures and warnings.
func (d shownDoctor) Problems() int64 { return int64(len(d.withTones(bad, warn))) }

// Tone returns the colour of the worst result.
func (d shownDoctor) Tone() tone {
	switch {
	case slices.ContainsFunc(d.Checks, func(c control.Check) bool { return c.Result == control.CheckFail }):
		return bad
	case d.Problems() > 0:
		return warn
	}
	return good
}

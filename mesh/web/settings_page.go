package web

import (
	"net/http"
	"slices"

	"btrmesh/files/fileapi"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
)

// settingsEntry is one part of the settings, with its state.
type settingsEntry struct {
	Path, Title, Icon, Purpose string
	Tone                       tone
	Word                       string
}

type shownSettings struct {
	Entries []settingsEntry
	Tested  fileapi.RestoreTest
}

func (s *Server) settings(r *http.Request) (any, error) {
	ctx, l := r.Context(), s.locale()
	st, err := s.API.Status(ctx, control.StatusRequest{})
	if err != nil {
		return nil, err
	}
	progress, err := s.setupProgress(ctx, st)
	if err != nil {
		return nil, err
	}
	alerts, err := s.API.Alerts(ctx, control.None{})
	if err != nil {
		return nil, err
	}
	policies, err := s.API.Policies(ctx, control.None{})
	if err != nil {
		return nil, err
	}
	access, err := s.accessState(ctx)
	if err != nil {
		return nil, err
	}
	tested, err := s.API.LastRestoreTest()
	if err != nil {
		return nil, err
	}
	entries := []settingsEntry{l.alertsEntry(alerts), l.policiesEntry(policies), accessEntry(access), l.doctorEntry(st), l.setupEntry(progress)}
	return shownSettings{Entries: entries, Tested: tested}, nil
}

func (l locale) alertsEntry(alerts control.Alerts) settingsEntry {
	e := settingsEntry{Path: "/alerts", Title: "Alerts", Icon: "bell", Purpose: "Who is told about problems."}
	channels := messageChannels(alerts.Channels)
	has := func(t tone) bool {
		return slices.ContainsFunc(alerts.Channels, func(c control.AlertChannel) bool { return channelTone(c) == t })
	}
	switch {
	case has(bad):
		e.Tone, e.Word = bad, "A channel fails"
	case len(channels) == 0:
		e.Tone, e.Word = warn, "Nobody is told"
	case len(alerts.Snoozes) > 0:
		e.Tone, e.Word = idle, l.Count(int64(len(alerts.Snoozes)), "snooze")
	case has(idle):
		e.Tone, e.Word = idle, "Not tested"
	default:
		e.Tone, e.Word = good, l.Count(int64(len(channels)), "tested channel")
	}
	return e
}

func (l locale) policiesEntry(policies []control.Policy) settingsEntry {
	e := settingsEntry{Path: "/policies", Title: "Policies", Icon: "shield", Purpose: "Which shares are copied, where to, and for how long."}
	e.Tone, e.Word = l.policyStanding(policies...)
	return e
}

func accessEntry(access shownAccess) settingsEntry {
	e := settingsEntry{Path: "/access", Title: "Access", Icon: "globe", Purpose: "The password and address of this web UI.", Tone: good}
	switch {
	case !access.HasPassword:
		e.Tone, e.Word = idle, "No password"
	case access.IsLocal:
		e.Word = "Password, local address"
	default:
		e.Word = "Password, on the network"
	}
	return e
}

func (l locale) doctorEntry(st control.Status) settingsEntry {
	e := settingsEntry{Path: "/doctor", Title: "Doctor", Icon: "pulse", Purpose: "Checks this appliance and its connections."}
	problems := seq.Filter(st.Causes, func(c control.Cause) bool { return c.NeedsAttention() && !c.Expected })
	e.Tone, e.Word = idle, "Runs when you open it"
	if len(problems) > 0 {
		e.Tone, e.Word = warn, l.Count(int64(len(problems)), "known problem")
	}
	return e
}

func (l locale) setupEntry(p setupProgress) settingsEntry {
	e := settingsEntry{Path: setupPath, Title: "Guided set-up", Icon: "arrow", Purpose: "From pairing to a tested restore.", Tone: good, Word: "Finished"}
	if p.Open() > 0 {
		e.Tone, e.Word = idle, l.Count(int64(p.Open()), "step")+" left"
	}
	return e
}

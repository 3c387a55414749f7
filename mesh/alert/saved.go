package alert

import (
	"fmt"
	"slices"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// Saved is an added channel with its secrets, as a vault carries it. It is stored as JSON.
type Saved struct {
	Name     string `json:"name"`
	Kind     string `json:"kind"`
	URL      string `json:"url,omitempty"`
	Mail     string `json:"mail,omitempty"`
	Server   string `json:"server,omitempty"`
	Password string `json:"password,omitempty"`
	From     string `json:"from,omitempty"`
	Report   string `json:"report,omitempty"` // its period
}

// HasSameDestination reports whether s and other differ at most in their names and reports.
func (s Saved) HasSameDestination(other Saved) bool {
	s.Name = other.Name
	s.Report = other.Report
	return s == other
}

// Saved returns the added channels. Those of the configuration file are not among them.
func (t *Teller) Saved() (all []Saved, _ error) {
	channels, err := state.Read(t.Store, (*state.Tx).AlertChannels)
	if err != nil {
		return nil, fmt.Errorf("read channels: %w", err)
	}
	reports, err := t.reports()
	if err != nil {
		return nil, err
	}
	for _, c := range channels {
		all = append(all, Saved{
			Name: c.Name, Kind: c.Kind, URL: c.URL, Mail: c.Mail, Server: c.Server, Password: c.Password, From: c.From,
			Report: periodOf(reports, c.Name),
		})
	}
	return all, nil
}

// Restore adds a saved channel. It gets another name if its own is taken.
func (t *Teller) Restore(s Saved) error {
	existing, err := t.Saved()
	if err != nil {
		return err
	}
	req := control.AddAlertChannel{
		Name: s.Name, Kind: s.Kind, URL: s.URL, To: s.Mail, Server: s.Server, Password: s.Password, From: s.From, Report: s.Report,
	}
	if slices.ContainsFunc(existing, func(other Saved) bool { return other.Name == s.Name }) {
		req.Name = ""
	}
	_, _, err = t.Add(req)
	return err
}

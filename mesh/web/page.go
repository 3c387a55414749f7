package web

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"html/template"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

//go:embed templates
var templates embed.FS

// parse returns the templates of all views, each with the frame around it.
func parse() map[string]*template.Template {
	frame := template.Must(template.ParseFS(templates, "templates/frame.html"))
	all := map[string]*template.Template{}
	names, _ := templates.ReadDir("templates")
	for _, file := range names {
		name := strings.TrimSuffix(file.Name(), path.Ext(file.Name()))
		all[name] = template.Must(template.Must(frame.Clone()).ParseFS(templates, "templates/"+file.Name()))
	}
	return all
}

// page is what a template is given.
type page struct {
	say.Style
	Node  control.Node
	Now   time.Time
	Tab   string // the part of the navigation that it belongs to
	Data  any    // of the view
	Form  url.Values
	Fault *control.Error // why what was asked for is not done
	Said  string         // what was done last
}

// Tabs are the parts of the navigation.
func (page) Tabs() []control.Fact {
	return []control.Fact{{Name: "/", Text: "Status"}, {Name: "/send", Text: "Send"}, {Name: "/receive", Text: "Receive"}, {Name: "/appliances", Text: "Appliances"}, {Name: "/pools", Text: "Pools"}, {Name: "/doctor", Text: "Doctor"}}
}

// Lasting is a number of seconds in words; nil: it is not known.
func (page) Lasting(seconds *float64) string { return say.Lasting(seconds) }

// Every is a frequency in words: "every 5 minutes".
func (page) Every(seconds int64) string {
	return "every " + strings.TrimPrefix(control.InWords(time.Duration(seconds)*time.Second), "1 ")
}

// Ago is how long ago something was; "-": never.
func (p page) Ago(t time.Time) string {
	if t.IsZero() {
		return say.Unknown
	}
	return control.Ago(p.Now.Sub(t))
}

// In is how long it is until something.
func (p page) In(t time.Time) string {
	return control.Duration(max(0, t.Sub(p.Now)).Truncate(time.Second))
}

// Clock is a moment without its year: "11-23 10:00".
func (p page) Clock(t time.Time) string {
	if t.IsZero() {
		return say.Unknown
	}
	return p.Local(t).Format("01-02 15:04")
}

// Bytes is a size; "-" if it is not known.
func (p page) Bytes(n *int64) string { return cmp.Or(p.Size("%s", n), say.Unknown) }

// Word is how a run ended, or that it goes on.
func (page) Word(r control.Run) string {
	if !r.Result.Final() {
		return string(control.StateSending)
	}
	return string(r.Result)
}

// After is what a sentence says after the word for a state, which has a place of its own.
func (page) After(state any, sentence string) string {
	return strings.TrimLeft(strings.TrimPrefix(sentence, fmt.Sprint(state)), ":;, ")
}

// moving is how far a run is.
type moving struct {
	Percent int // -1: not known
	Figures []string
}

// Moving is how far a run is; nil: there is none.
func (p page) Moving(r *control.Run) *moving {
	if r == nil {
		return nil
	}
	m := moving{Percent: -1, Figures: p.Figures(*r)}
	if done, ok := r.Fraction(); ok {
		m.Percent = int(100 * done)
	}
	return &m
}

// Checked sums up what the doctor found: "13 checks: 12 ok, 1 WARN".
func (page) Checked(all []control.Check) string {
	var results []string
	for _, c := range all {
		results = append(results, c.Result)
	}
	return say.Tally(len(all), "check", results)
}

// Home is where the page of an appliance is by default.
func (page) Home(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	return "https://" + net.JoinHostPort(address, defaultPort) + "/"
}

// Offset is by how much a clock goes before ours.
func (page) Offset(seconds float64) string { return say.Offset(seconds) }

// Headline is a sentence as a title.
func (page) Headline(sentence string) string {
	if sentence == "" {
		return ""
	}
	return strings.ToUpper(sentence[:1]) + strings.TrimSuffix(sentence[1:], ".")
}

// At is the fault of a field of the form; nil: it has none.
func (p page) At(field string) *control.Error {
	if p.Fault == nil || fieldOf[p.Fault.Code] != field {
		return nil
	}
	return p.Fault
}

// fieldOf says at which field of a form an error stands. Any other stands above the page.
var fieldOf = map[string]string{
	control.CodeFrequencyTooSmall: "every", control.CodeBadFrequency: "every", control.CodeBadWindow: "window",
	control.CodeShareNotFound: "share", control.CodeTaskExists: "share", control.CodeShareHandedOver: "share", control.CodeShareExists: "as", control.CodeBadName: "as",
	control.CodeSelfTarget: "to", control.CodePeerUnreachable: "to", control.CodePoolNotFound: "pool", control.CodeNotGranted: "pool",
	control.CodeNotConfirmed: "typed", control.CodeInviteMismatch: "line", control.CodeBadAddress: "line",
}

// Chosen marks the option of a list that was chosen last.
func (p page) Chosen(field, value string) template.HTMLAttr {
	if p.Form.Get(field) == value {
		return "selected"
	}
	return ""
}

// show answers with a view; fault is why what its form asked for is not done.
func (s *Server) show(w http.ResponseWriter, r *http.Request, v view, fault *control.Error) {
	// Links preselect form fields through the query string.
	if err := r.ParseForm(); err != nil {
		s.fail(w, r, control.Usage("invalid request: %v.", err))
		return
	}
	data, err := v.data(s, r)
	if err != nil {
		s.fail(w, r, control.AsError(err))
		return
	}
	status := http.StatusOK
	if fault != nil {
		status = fault.Status()
	}
	s.write(w, r, v.name, status, page{Tab: v.tab, Data: data, Form: r.Form, Fault: fault})
}

func (s *Server) fail(w http.ResponseWriter, r *http.Request, fault *control.Error) {
	s.write(w, r, "fault", fault.Status(), page{Fault: fault})
}

// write fills in what all pages have, and sends one.
func (s *Server) write(w http.ResponseWriter, r *http.Request, name string, status int, p page) {
	p.Zone, p.Now = s.Zone(), time.Now()
	var err error
	if p.Node, err = s.API.Node(); err != nil {
		s.Log.Error("page not made", "page", name, "err", err)
	}
	if _, isOpen := w.(*buffer); !isOpen && p.Tab != "" {
		p.Said, _ = sessionOf(r.Context()).said.Swap("").(string)
	}
	var body bytes.Buffer
	if err := s.templates[name].ExecuteTemplate(&body, "frame", &p); err != nil { // by address, so that parts of it can be, too
		s.Log.Error("page not made", "page", name, "err", err)
		http.Error(w, "this page could not be made: the log says why", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	w.Write(body.Bytes()) //nolint:errcheck,gosec // nobody is there to be told
}

// PathEscape makes a name, which may contain slashes, one segment of a URL.
func (page) PathEscape(name string) string { return url.PathEscape(name) }

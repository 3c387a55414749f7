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

// parse returns the template of each view, combined with the shared layout in frame.html.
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

// page is the data passed to a template.
type page struct {
	say.Style
	Node   control.Node
	Now    time.Time
	Tab    string // path of the active navigation tab
	Data   any    // result of view.data
	Form   url.Values
	Fault  *control.Error // error of the request, if any
	Notice string         // confirmation of the last action
}

// Tabs returns the path and label of each navigation tab.
func (page) Tabs() []control.Fact {
	return []control.Fact{
		{Name: "/", Text: "Status"},
		{Name: "/send", Text: "Send"},
		{Name: "/receive", Text: "Receive"},
		{Name: "/appliances", Text: "Appliances"},
		{Name: "/pools", Text: "Pools"},
		{Name: "/doctor", Text: "Doctor"},
	}
}

// Lasting formats a duration in seconds; nil means unknown.
func (page) Lasting(seconds *float64) string { return say.Lasting(seconds) }

// Every formats an interval, such as "every 5 minutes".
func (page) Every(seconds int64) string {
	return "every " + strings.TrimPrefix(control.InWords(time.Duration(seconds)*time.Second), "1 ")
}

// Ago formats the time since t. It returns "-" for the zero time.
func (p page) Ago(t time.Time) string {
	if t.IsZero() {
		return say.Unknown
	}
	return control.Ago(p.Now.Sub(t))
}

// In formats the time until t.
func (p page) In(t time.Time) string {
	return control.Duration(max(0, t.Sub(p.Now)).Truncate(time.Second))
}

// Clock formats t without the year, such as "11-23 10:00".
func (p page) Clock(t time.Time) string {
	if t.IsZero() {
		return say.Unknown
	}
	return p.Local(t).Format("01-02 15:04")
}

// Bytes formats a size. It returns "-" if n is nil.
func (p page) Bytes(n *int64) string { return cmp.Or(p.Size("%s", n), say.Unknown) }

// Word returns the result of a finished run, or "sending" for an active one.
func (page) Word(r control.Run) string {
	if !r.Result.Final() {
		return string(control.StateSending)
	}
	return string(r.Result)
}

// After strips the leading state name from sentence, because templates show the state separately.
func (page) After(state any, sentence string) string {
	return strings.TrimLeft(strings.TrimPrefix(sentence, fmt.Sprint(state)), ":;, ")
}

// runProgress is the data of a progress bar.
type runProgress struct {
	Percent int // -1 if unknown
	Figures []string
}

// Progress returns the progress of r, or nil if r is nil.
func (p page) Progress(r *control.Run) *runProgress {
	if r == nil {
		return nil
	}
	m := runProgress{Percent: -1, Figures: p.Figures(*r)}
	if done, ok := r.Fraction(); ok {
		m.Percent = int(100 * done)
	}
	return &m
}

// Checked summarises the doctor's results, such as "13 checks: 12 ok, 1 WARN".
func (page) Checked(all []control.Check) string {
	var results []string
	for _, c := range all {
		results = append(results, c.Result)
	}
	return say.Tally(len(all), "check", results)
}

// Home returns the web UI URL of the appliance at address, assuming the default port.
func (page) Home(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	return "https://" + net.JoinHostPort(address, defaultPort) + "/"
}

// Offset formats how far a peer's clock is ahead of the local one.
func (page) Offset(seconds float64) string { return say.Offset(seconds) }

// Headline capitalises a sentence and removes its full stop.
func (page) Headline(sentence string) string {
	if sentence == "" {
		return ""
	}
	return strings.ToUpper(sentence[:1]) + strings.TrimSuffix(sentence[1:], ".")
}

// At returns the error to show beside a form field, or nil.
func (p page) At(field string) *control.Error {
	if p.Fault == nil || fieldOf[p.Fault.Code] != field {
		return nil
	}
	return p.Fault
}

// fieldOf maps error codes to form fields. Errors with other codes appear at the top of the page.
var fieldOf = map[string]string{
	control.CodeFrequencyTooSmall: "every", control.CodeBadFrequency: "every", control.CodeBadWindow: "window",
	control.CodeShareNotFound: "share", control.CodeTaskExists: "share", control.CodeShareHandedOver: "share",
	control.CodeShareExists: "as", control.CodeBadName: "as",
	control.CodeSelfTarget: "to", control.CodePeerUnreachable: "to", control.CodePoolNotFound: "pool",
	control.CodeNotGranted:   "pool",
	control.CodeNotConfirmed: "typed", control.CodeInviteMismatch: "line", control.CodeBadAddress: "line",
}

// Chosen returns the "selected" attribute if the request set field to value.
func (p page) Chosen(field, value string) template.HTMLAttr {
	if p.Form.Get(field) == value {
		return "selected"
	}
	return ""
}

// show renders a view. If fault is not nil, the page reports it as the error of the submitted form.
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

// write fills in the fields common to all pages and renders the named template.
func (s *Server) write(w http.ResponseWriter, r *http.Request, name string, status int, p page) {
	p.Zone, p.Now = s.Zone(), time.Now()
	var err error
	if p.Node, err = s.API.Node(); err != nil {
		s.Log.Error("cannot render page", "page", name, "err", err)
	}
	if _, isOpen := w.(*buffer); !isOpen && p.Tab != "" {
		p.Notice, _ = sessionOf(r.Context()).notice.Swap("").(string)
	}
	var body bytes.Buffer
	// Passing a pointer makes the fields addressable for methods that take pointers.
	if err := s.templates[name].ExecuteTemplate(&body, "frame", &p); err != nil {
		s.Log.Error("cannot render page", "page", name, "err", err)
		http.Error(w, "Cannot render this page. See the daemon log for details.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	w.Write(body.Bytes()) //nolint:errcheck,gosec // a write error means that the client is gone
}

// PathEscape makes a name, which may contain slashes, one segment of a URL.
func (page) PathEscape(name string) string { return url.PathEscape(name) }

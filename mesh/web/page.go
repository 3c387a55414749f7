package web

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"embed"
	"html/template"
	"io/fs"
	"net/http"
	"path"
	"reflect"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

//go:embed templates
var templates embed.FS

// parseTemplates returns the template of each view, combined with the layout and the shared parts. plain renders
// the sentences of the daemon.
func parseTemplates(basePath string, roots webRoots, plain func(phrase.Text) string) map[string]*template.Template {
	// A template passes a phrase.Text or a string.
	then := func(edit func(string) string) func(reflect.Value) string {
		return func(text reflect.Value) string { return edit(plain(phrase.Text(text.String()))) }
	}
	frame := template.Must(template.New("").Funcs(template.FuncMap{
		"url":      func(path string, query ...string) string { return basePath + link(path, query...) },
		"shareURL": shareURL, "taskURL": taskURL,
		"runURL": runURL, "replicaURL": replicaURL, "policyURL": policyURL, "replaceURL": replaceURL,
		"placeURL": placeURL, "vaultURL": vaultURL, "sheetURL": sheetURL, "isVault": model.IsVault, "poolPhrase": poolPhrase,
		"cardRemedies": roots.cardRemedies,
		"remedies":     roots.remedies, "loginCommand": hint.WebURL.String, "setupCommand": hint.WebSetup.String,
		"pair": pair, "icon": icon, "mark": mark, "toneOf": toneOf,
		"silence": say.Silence,
		"plain":   then(strings.Clone), "capital": then(say.Capital), "join": strings.Join,
		"headline": then(headline),
		"fileName": fileName,
		"sentence": then(sentence),
		"subject":  func(operand string) string { return plain(phrase.Replica(operand)) },
		"only":     func(h *hint.Hint) hint.List { return hint.List{*h} },
	}).ParseFS(templates, "templates/frame.html", "templates/parts/*.html"))
	all := map[string]*template.Template{}
	names, _ := fs.Glob(templates, "templates/*.html") // fails only for a malformed pattern
	for _, file := range names {
		name := strings.TrimSuffix(path.Base(file), ".html")
		all[name] = template.Must(template.Must(frame.Clone()).ParseFS(templates, file))
	}
	return all
}

// page is the data passed to a template.
type page struct {
	locale
	Node    control.Node
	Tab     string         // path of the active navigation tab
	Data    any            // result of view.data
	Live    string         // URL from which to update the page; empty if only its jobs are updated
	Fault   *problem.Error // error of the request, if any
	Outcome *form.Outcome  // of the last action
	Jobs    []*job
	Silent  []problem.Silence // copies that could not be searched

	Operations []control.Operation // running, and not among Jobs

	OtherWay *otherWay // to get around Fault, if there is one

	Switcher    *switcher // may be nil
	IsForwarded bool      // the browser is logged in on another appliance, which supplies the switcher and the icons
}

// onPage is the argument of a template that shows an item and needs the page's formatting.
type onPage struct {
	Page *page
	Item any
}

func pair(p *page, item any) onPage { return onPage{p, item} }

// UpdatedFrom returns the page that supplies live updates.
func (p page) UpdatedFrom() string { return cmp.Or(p.Live, jobsPath) }

// Lasting formats a duration in seconds; nil means unknown.
func (page) Lasting(seconds *float64) string { return say.Lasting(seconds) }

// Bytes formats a size. It returns "-" if n is nil.
func (p page) Bytes(n *int64) string {
	if n == nil {
		return say.Unknown
	}
	return p.Amount(*n)
}

// runProgress is the data of a progress bar.
type runProgress struct {
	Percent int // -1 if unknown
}

// Progress returns the progress of r, or nil if r is nil.
func (page) Progress(r *control.Run) *runProgress {
	if r == nil {
		return nil
	}
	m := runProgress{Percent: -1}
	if done, ok := r.Fraction(); ok {
		m.Percent = int(100 * done)
	}
	return &m
}

// Offset formats how far a peer's clock is ahead of the local one.
func (page) Offset(seconds float64) string { return say.Offset(seconds) }

func (s *Server) fail(w http.ResponseWriter, r *http.Request, fault *problem.Error) {
	s.write(w, r, "fault", fault.Status(), page{Tab: r.URL.Path, Fault: fault})
}

// write fills in the fields common to all pages and renders the named template.
func (s *Server) write(w http.ResponseWriter, r *http.Request, name string, status int, p page) {
	p.locale = s.locale()
	var err error
	if p.Node, err = s.API.Node(); err != nil {
		s.Log.Error("cannot render page", "page", name, "err", err)
	}
	p.IsForwarded = isForwarded(r.Context())
	if sessionOf(r.Context()) != nil && !p.IsForwarded {
		if others := s.ownedForLinks(); len(others) > 0 {
			p.Switcher = s.switcher(s.API.Name(), others)
		}
	}
	_, isOpen := w.(*buffer)
	if p.Tab != "" {
		s.closeOutdatedSyncs(r.Context())
		p.Jobs = s.jobs.list()
		if isAbandoned := r.Context().Err() != nil; !isOpen && !isAbandoned {
			p.Outcome = sessionOf(r.Context()).Data.outcome.Swap(nil)
			p.Jobs = s.jobs.listForNewPage()
		}
		p.Operations = s.otherOperations(p.Jobs)
	}
	var body bytes.Buffer
	// Passing a pointer makes the fields addressable for methods that take pointers.
	if err := s.templates()[name].ExecuteTemplate(&body, "frame", &p); err != nil {
		s.Log.Error("cannot render page", "page", name, "err", err)
		http.Error(w, "Cannot render this page. See the daemon log for details.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	id := rand.Text()
	if isOpen { // the script fills in that of the open page
		id = ""
	}
	token := formToken(r.Context(), s.API.Me)
	w.Write(markForms(body.Bytes(), id, token)) //nolint:errcheck,gosec // a write error means that the client is gone
}

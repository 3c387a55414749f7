package web

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
	"btrmesh/mesh/web/proxy"
	"btrmesh/state"
)

// switcher is the bar above each page that says whose page it is, and leads to the owner's other appliances.
type switcher struct {
	Local   string // the appliance that the browser is logged in to
	Current string
	All     []switcherEntry
}

type switcherEntry struct{ Name, Path string }

// switcher returns the bar for a page of the current appliance.
func (s *Server) switcher(current string, others []state.Peer) *switcher {
	bar := &switcher{Local: s.API.Name(), Current: current, All: []switcherEntry{{s.API.Name(), "/"}}}
	for _, peer := range others {
		bar.All = append(bar.All, switcherEntry{peer.Name, proxy.Path + peer.Name + "/"})
	}
	slices.SortFunc(bar.All, func(a, b switcherEntry) int { return strings.Compare(a.Name, b.Name) })
	return bar
}

// owned returns the owner's other appliances that have a name of their own. Any other could pose as its namesake.
func (s *Server) owned() ([]state.Peer, error) {
	others, err := s.API.Owner.Others()
	if err != nil {
		return nil, err
	}
	count := map[string]int{s.API.Name(): 1}
	for _, peer := range others {
		count[peer.Name]++
	}
	return slices.DeleteFunc(others, func(peer state.Peer) bool { return count[peer.Name] > 1 }), nil
}

// ownedForLinks is like owned, but logs an error, which must not hide a local page.
func (s *Server) ownedForLinks() []state.Peer {
	others, err := s.owned()
	if err != nil {
		s.Log.Warn("owner's appliances not read", "err", err)
	}
	return others
}

func peerNamed(peers []state.Peer, name string) (_ state.Peer, isFound bool) {
	if i := slices.IndexFunc(peers, func(peer state.Peer) bool { return peer.Name == name }); i >= 0 {
		return peers[i], true
	}
	return state.Peer{}, false
}

// ownedRoot returns the local URL of the pages of another appliance of the owner, or "" for any other name.
func (s *Server) ownedRoot(name string) string {
	if _, isOwned := peerNamed(s.ownedForLinks(), name); isOwned {
		return s.rootOf(name)
	}
	return ""
}

func (s *Server) rootOf(appliance string) string {
	return s.Settings.BasePath + proxy.Path + appliance + "/"
}

// withOwnedRoots returns appliances, with the local URLs of the owner's in place of their own.
func (s *Server) withOwnedRoots(appliances []control.Appliance) []control.Appliance {
	appliances = slices.Clone(appliances)
	others := s.ownedForLinks()
	for i, a := range appliances {
		if _, isOwned := peerNamed(others, a.Name); isOwned {
			appliances[i].WebURL = s.rootOf(a.Name)
		}
	}
	return appliances
}

// onAppliance serves the pages of another appliance of the owner.
func (s *Server) onAppliance(w http.ResponseWriter, r *http.Request) {
	name, rest, hasSlash := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), proxy.Path), "/")
	others, err := s.owned()
	if err != nil {
		s.cannotOpen(w, r, name, problem.AsError(err))
		return
	}
	peer, isOwned := peerNamed(others, name)
	key := keyOf(sessionOf(r.Context()))
	isPageLoad := r.Method == http.MethodGet && "/"+rest != eventsPath
	switch {
	case name == s.API.Name() && isPageLoad: // a link on another appliance's page
		s.redirect(w, r, withQuery("/"+strings.TrimLeft(rest, "/"), r.URL.Query()))
	case !isOwned:
		s.cannotOpen(w, r, name, problem.Errorf(problem.CodeApplianceNotFound, "%s is not one of your appliances.", shell.Plain(name)))
	case !hasSlash:
		s.redirect(w, r, withQuery(proxy.Path+name+"/", r.URL.Query()))
	case key == nil && isPageLoad:
		s.redirect(w, r, link(unlockPath, "next", r.URL.RequestURI()))
	case key == nil:
		http.Error(w, "log in with the owner's passphrase first", http.StatusUnauthorized)
	case r.Method == http.MethodPost && r.ParseForm() != nil:
		http.Error(w, "This form is malformed or too large.", http.StatusBadRequest)
	case !isFromPageOf(r, peer.ID):
		http.Error(w, tokenRefusal, http.StatusForbidden)
	case r.Method == http.MethodPost && rest == "logout":
		s.logout(w, r)
	case "/"+rest == noPreviewPath, rest == "icon.svg":
		http.ServeFileFS(w, r, files, "files/"+rest)
	default:
		http.StripPrefix(proxy.Path+name, s.forwardTo(peer, others)).ServeHTTP(w, r)
	}
}

func (s *Server) forwardTo(peer state.Peer, others []state.Peer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		one := sessionOf(r.Context())
		key := keyOf(one)
		err := proxy.Appliance{
			Name: peer.Name, BasePath: s.Settings.BasePath, Transport: key.Transport(peer), IsSecret: key.Matches,
			Visitor: one.Token("visitor " + peer.ID.String()), Token: formToken(r.Context(), peer.ID), TokenParam: form.TokenParam,
			IsLoggedIn: func() bool { return s.findSession(r) != nil },
			Head: func(w io.Writer, title string) error {
				return s.templates()["frame"].ExecuteTemplate(w, "far-head", farHead{title, s.switcher(peer.Name, others)})
			},
		}.Serve(w, r)
		switch {
		case errors.Is(err, proxy.ErrSecret):
			s.Log.Warn("owner's passphrase not forwarded", "peer", peer.Name, "login", one.Name)
			refusal := problem.Usage("the form contains the owner's passphrase, so it was not sent.")
			refusal.Facts = []phrase.Text{"No page of another appliance needs it. If that page asked for it, the appliance may have an intruder."}
			s.cannotOpen(w, r, peer.Name, refusal)
		case errors.Is(err, proxy.ErrRequest):
			s.cannotOpen(w, r, peer.Name, problem.Usage("%v.", err))
		case errors.Is(err, proxy.ErrAnswer):
			s.cannotOpen(w, r, peer.Name, problem.Errorf(problem.CodePeerUnreachable, "%s sent an %v.", peer.Name, err))
		case err != nil:
			s.cannotOpen(w, r, peer.Name, problem.AsError(err))
		}
	}
}

// farHead is the data of the local part of another appliance's page.
type farHead struct {
	Title    string
	Switcher *switcher
}

// cannotOpen shows a local page in place of another appliance's. It has no forms, which would post to that appliance.
func (s *Server) cannotOpen(w http.ResponseWriter, r *http.Request, name string, fault *problem.Error) {
	s.write(w, r, "unopened", fault.Status(), page{Data: shell.Plain(name), Fault: fault})
}

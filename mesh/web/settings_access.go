package web

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
	"btrmesh/mesh/web/login"
)

// moveDelay lets a browser load the page that announces a new address before the old one closes.
const moveDelay = 3 * time.Second

// Hosts that the address form offers.
const (
	loopbackHost = "127.0.0.1"
	anyHost      = "0.0.0.0"
)

type shownAccess struct {
	control.WebAccess
	HasPassword    bool
	IsLocal        bool
	IsConfigured   bool     // the configuration file sets the address
	OwnCertificate bool     // the configuration file names one
	Others         int64    // sessions
	Hosts          []string // names that the owner has listed
	MovesTo        string   // URL that is about to replace the present one

	Owner control.Owner
}

func (s *Server) showAccess(r *http.Request) (any, error) { return s.accessState(r.Context()) }

func (s *Server) accessState(ctx context.Context) (shownAccess, error) {
	access, err := s.access()
	if err != nil {
		return shownAccess{}, err
	}
	stored, err := s.stored()
	if err != nil {
		return shownAccess{}, err
	}
	ownership, err := s.API.OwnerStatus(ctx, control.None{})
	if err != nil {
		return shownAccess{}, err
	}
	shown := shownAccess{
		WebAccess: access, HasPassword: stored.Password.Hash != nil, IsLocal: isLocal(access.Listen),
		IsConfigured: s.Settings.Listen != "", OwnCertificate: s.Settings.Certificate != "", Others: s.sessions.CountOthers(sessionOf(ctx)),
		Hosts: s.listedHosts(), Owner: ownership,
	}
	if next := s.nextURL.Load(); next != nil {
		shown.MovesTo = *next
	}
	return shown, nil
}

func (s *Server) logOutOthers(*http.Request) (*form.Form, error) {
	return &form.Form{Title: "Log out all other browsers", Button: "Log out others", Submit: func(ctx context.Context) (form.Outcome, error) {
		err := s.sessions.EndOthers(sessionOf(ctx))
		return form.Done("Logged out all other browsers."), err
	}}, nil
}

func (s *Server) changePassword(r *http.Request) (*form.Form, error) {
	stored, err := s.stored()
	if err != nil {
		return nil, err
	}
	var req control.SetWebPassword
	var current string
	wanted := &form.Field{
		Name: "new-password", Label: "New password", Kind: form.SecretField,
		Login: &form.LoginInput{Autocomplete: "new-password", User: s.API.Name()},
		Help:  "At least " + strconv.Itoa(login.MinPasswordLength) + " characters.", Read: form.Into(&req.Password, form.Verbatim),
		Codes: []string{problem.CodeUsage},
	}
	repeated := &form.Field{
		Name: "repeated-password", Label: "Repeat the new password", Kind: form.SecretField,
		Login: &form.LoginInput{Autocomplete: "new-password"},
	}
	repeated.Read = func(_, text string) error {
		if text != req.Password {
			return problem.Usage("the passwords differ.")
		}
		return nil
	}
	f := &form.Form{
		Title: "Set a password", Button: "Save password", Fields: []*form.Field{wanted, repeated},
		Intro: []phrase.Text{"This logs out every browser, including this one. You then log in with the new password."},
	}
	result := form.Outcome{Next: "/login"}
	if isForwarded(r.Context()) {
		f.Intro = []phrase.Text{phrase.Sprintf("This logs out every browser that has logged in on %s itself.", s.API.Name())}
		result = form.Done("Saved the password.")
	}
	if stored.Password.Hash != nil {
		f.Title = "Change the password"
		f.Fields = slices.Insert(f.Fields, 0, &form.Field{
			Name: "current-password", Label: "Current password", Kind: form.SecretField, Login: &form.LoginInput{Autocomplete: "current-password"},
			Read: form.Into(&current, form.Verbatim),
			Help: hint.WebPassword.Intro("If you forgot it, root can set a new one with").String(), Codes: []string{problem.CodeNeedsRoot},
		})
	}
	f.Submit = func(ctx context.Context) (form.Outcome, error) {
		if stored.Password.Hash != nil {
			if err := s.sessions.CheckPassword(current); err != nil {
				return form.Outcome{}, problem.Errorf(problem.CodeNeedsRoot, "%s", problem.AsError(err).Msg)
			}
		}
		_, err := s.SetPassword(ctx, req)
		return result, err
	}
	return f, nil
}

// nearbyHosts is the choice of anyHost for nearby clients only.
const nearbyHosts = "nearby"

func (s *Server) changeListen(r *http.Request) (*form.Form, error) {
	access, err := s.accessState(r.Context())
	if err != nil {
		return nil, err
	}
	host, port, _ := net.SplitHostPort(access.Listen) // both stay empty while the web UI is off
	if net.ParseIP(host).IsUnspecified() {
		host = anyHost
	}
	if access.OnlyNearby {
		host = nearbyHosts
	}
	hosts := []form.Option{
		{Value: loopbackHost, Label: "This appliance only"},
		{Value: nearbyHosts, Label: "Local networks and Tailscale"},
		{Value: anyHost, Label: "Everywhere, also the internet"},
	}
	for _, own := range []string{host, hostName(s.API.Address())} {
		if own != "" && !slices.ContainsFunc(hosts, func(o form.Option) bool { return o.Value == own }) {
			hosts = append(hosts, form.Option{Value: own, Label: "Only the address " + own})
		}
	}
	fields := []*form.Field{{
		Name: "host", Label: "Reachable from", Kind: form.SelectField,
		Options: append(hosts, form.Option{Value: off, Label: "Nowhere: turn the web UI off"}),
		Value:   host, Read: form.Into(&host, form.Required), Help: "On a network, the web UI needs a password and uses HTTPS.",
	}, {
		Name: "port", Label: "Port", Value: port, Default: defaultPort, Read: form.Into(&port, parsePort),
	}}
	request := func() control.SetWebListen {
		switch host {
		case off:
			return control.SetWebListen{Listen: off}
		case nearbyHosts:
			return control.SetWebListen{Listen: net.JoinHostPort(anyHost, port), OnlyNearby: true}
		}
		return control.SetWebListen{Listen: net.JoinHostPort(host, port)}
	}
	before := request()
	return &form.Form{
		Title: "Change the address of the web UI", Button: "Change address", Edits: true, Fields: fields,
		Warn: func(context.Context) ([]phrase.Text, error) {
			if request() == before {
				return nil, nil
			}
			return s.listenWarnings(request(), access)
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			if request() == before {
				return form.Done("Nothing changed."), nil
			}
			return s.moveSoon(ctx, request())
		},
	}, nil
}

func parsePort(_, text string) (string, error) {
	text, _ = form.Trimmed("", text)
	if n, err := strconv.ParseUint(text, 10, 16); err != nil || n == 0 {
		return "", problem.Usage("give a number from 1 to 65535.")
	}
	return text, nil
}

// listenWarnings says who loses access with a new address, and how to get it back.
func (s *Server) listenWarnings(req control.SetWebListen, now shownAccess) ([]phrase.Text, error) {
	address := req.Listen
	if address != off && !isLocal(address) && !now.HasPassword && !now.Owner.Owned {
		return nil, problem.Errorf(fail.WebPasswordNeeded(address).Code, "the web UI needs a password first. Set one under Access.")
	}
	if err := s.checkListen(address); err != nil {
		return nil, err
	}
	undo := hint.WebListen.For(now.Listen).Intro("If you are locked out, run this in a terminal on the appliance").String()
	if now.OnlyNearby {
		undo = hint.WebSetup.Intro("If you are locked out, run this in a terminal on the appliance").String()
	}
	host, _, _ := net.SplitHostPort(address) // checkListen has accepted it
	switch {
	case host == anyHost && !req.OnlyNearby:
		return []phrase.Text{
			phrase.Sprintf("Anyone who can reach this appliance gets the login page. The new address is %s", s.urlOf(address)), phrase.Of(undo),
		}, nil
	case req.OnlyNearby && !now.OnlyNearby && !now.IsLocal:
		return []phrase.Text{
			phrase.Sprintf("This locks out the computers on other networks. The new address is %s", s.urlOf(address)), phrase.Of(undo),
		}, nil
	case address == off:
		return []phrase.Text{"This locks everyone out of the web UI, including you. Copying and alerts continue.", phrase.Of(undo)}, nil
	case isLocal(address) && !now.IsLocal:
		return []phrase.Text{phrase.Sprintf("This locks out every other computer, probably including yours. The new address is %s",
			s.urlOf(address)), phrase.Of(undo)}, nil
	}
	return []phrase.Text{
		phrase.Sprintf("The present address stops working, also for a proxy or tunnel. The new one is %s", s.urlOf(address)), phrase.Of(undo),
	}, nil
}

// moveSoon changes the address in the background, because that ends all requests.
func (s *Server) moveSoon(ctx context.Context, req control.SetWebListen) (form.Outcome, error) {
	if req.Listen != off {
		s.nextURL.Store(new(s.urlOf(req.Listen)))
	}
	move := func(ctx context.Context, _ *job) (form.Outcome, error) {
		defer s.nextURL.Store(nil)
		select {
		case <-time.After(moveDelay):
		case <-ctx.Done():
			return form.Outcome{}, context.Cause(ctx)
		}
		access, err := s.SetListen(ctx, req)
		return form.Done("The address of the web UI is now %s", cmp.Or(access.URL, off)), err
	}
	withoutWaiting, cancel := context.WithCancel(ctx)
	cancel()
	_, err := s.jobs.runAs(withoutWaiting, &job{Title: "Changing the address of the web UI"}, move)
	return form.Outcome{Next: "/access"}, err
}

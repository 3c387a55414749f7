package web

import (
	"context"
	"crypto/subtle"
	"net/http"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/web/form"
	"btrmesh/mesh/web/login"
	"btrmesh/mesh/web/proxy"
)

const unlockPath = "/unlock"

const tokenRefusal = "This form is from another appliance or an earlier login. Nothing has changed. Go back and load the page again."

// keyOf returns the owner's key, or nil if the session has none.
func keyOf(one *session) *owner.Key { return asOwnersKey(one.Key()) }

func asOwnersKey(unlocked login.Key) *owner.Key {
	key, _ := unlocked.(*owner.Key)
	return key
}

// hasOwner logs an error, after which only the password counts.
func (s *Server) hasOwner() bool {
	stored, err := s.API.Owner.Stored()
	if err != nil {
		s.Log.Warn("owner not read", "err", err)
	}
	return stored.Record.Exists()
}

// awaitOwner returns true once the appliance has an owner, or false when ctx is done.
func (s *Server) awaitOwner(ctx context.Context) bool {
	for {
		_, news := s.API.Events.After(newest)
		if s.hasOwner() {
			return true
		}
		select {
		case <-news:
		case <-ctx.Done():
			return false
		}
	}
}

// withSession returns the context for the pages, forms and jobs of a session.
func withSession(ctx context.Context, one *session) context.Context {
	if key := keyOf(one); key != nil {
		ctx = owner.WithKey(ctx, key)
	}
	return context.WithValue(ctx, sessionKey{}, one)
}

// unlock is a login.Unlocker.
func (s *Server) unlock(passphrase string) (login.Key, error) {
	key, err := s.API.Owner.Unlock(passphrase)
	if err == nil {
		return key, nil
	}
	if code := problem.AsError(err).Code; code == problem.CodeWrongPassphrase || code == problem.CodeNotOwned {
		return nil, login.ErrWrong
	}
	return nil, err
}

// formToken returns the token in the forms of one appliance's pages. It is empty without a session that has the key.
func formToken(ctx context.Context, appliance certs.ID) string {
	if one := sessionOf(ctx); one != nil {
		return one.Token("form " + appliance.String())
	}
	return ""
}

// isFromPageOf reports whether a request changes nothing, or comes from a page of the appliance that it is for. The pages
// of all appliances have one origin, so the browser cannot tell. A body that cannot be parsed has no token.
func isFromPageOf(r *http.Request, appliance certs.ID) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return true
	}
	return subtle.ConstantTimeCompare([]byte(r.PostFormValue(form.TokenParam)), []byte(formToken(r.Context(), appliance))) == 1
}

// fromOwnPages rejects the forms that another appliance's pages submit to this one.
func (s *Server) fromOwnPages(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := r.ParseForm(); err != nil { // only the first call reports it
			s.fail(w, r, problem.Usage("invalid request: %v.", err))
			return
		}
		if !isFromPageOf(r, s.API.Me) {
			http.Error(w, tokenRefusal, http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

type responseKey struct{}

// response lets an action give its browser a new cookie.
type response struct {
	w http.ResponseWriter
	r *http.Request
}

// continueWithKey gives the session of an action the key that obtain returns.
func (s *Server) continueWithKey(ctx context.Context, obtain func() (login.Key, error)) error {
	cookie, err := s.sessions.Rekey(sessionOf(ctx), obtain)
	if to, isAction := ctx.Value(responseKey{}).(response); isAction && cookie != "" {
		s.setCookie(to.w, to.r, cookie)
	}
	return err
}

// shownUnlock is the data of the page that asks for the owner's passphrase.
type shownUnlock struct {
	Next      string // the page that follows
	Appliance string // that Next belongs to; empty if it is no other appliance of the owner
}

// askForPassphrase adds the owner's key to a session.
func (s *Server) askForPassphrase(w http.ResponseWriter, r *http.Request) {
	shown := shownUnlock{Next: afterLogin(r)}
	name, _, _ := strings.Cut(strings.TrimPrefix(shown.Next, proxy.Path), "/")
	if s.ownedRoot(name) != "" {
		shown.Appliance = name
	}
	if r.Method != http.MethodPost {
		s.write(w, r, "unlock", http.StatusOK, page{Data: shown})
		return
	}
	err := s.continueWithKey(context.WithValue(r.Context(), responseKey{}, response{w, r}), func() (login.Key, error) {
		return s.sessions.Unlock(r.PostFormValue("passphrase"), s.unlock)
	})
	if err != nil {
		event.LoginRefused(r.RemoteAddr).Publish(s.Log)
		s.write(w, r, "unlock", http.StatusOK, page{Data: shown, Fault: problem.AsError(err)})
		return
	}
	event.Login(byPassphrase, r.RemoteAddr).Publish(s.Log)
	s.redirect(w, r, shown.Next)
}

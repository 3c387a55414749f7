package login

import (
	"log/slog"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/state"
)

func open(t *testing.T, store *state.Store) *Sessions[struct{}] {
	t.Helper()
	stored, err := state.Read(store, (*state.Tx).Web)
	must(t, err)
	return NewSessions[struct{}](store, stored.Sessions, time.Now, slog.New(slog.DiscardHandler))
}

func newStore(t *testing.T) *state.Store {
	t.Helper()
	store, err := state.OpenMemory()
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	must(t, store.Update(func(tx *state.Tx) error { return tx.PutAppliance(state.Appliance{ID: certs.ID{1}, Name: "nas-a"}) }))
	return store
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSetPassword_EndsLinksAndSessions(t *testing.T) {
	store := newStore(t)
	s := open(t, store)
	cookie, err := s.LogInWithLink(s.NewLink(LoginLink), "link")
	must(t, err)

	setup := s.NewLink(PasswordLink)
	must(t, s.SetPassword("the owner's password"))
	if _, err := s.SetPasswordWithLink(setup, "an intruder's password", "link"); err == nil {
		t.Error("an old link has replaced the password")
	}
	if s.Find(cookie) != nil || open(t, store).Find(cookie) != nil {
		t.Error("an old session is open")
	}

	link := s.NewLink(LoginLink)
	must(t, s.SetPassword("the next password"))
	if _, err := s.LogInWithLink(link, "link"); err == nil {
		t.Error("an old link has logged in")
	}
	must(t, s.CheckPassword("the next password"))
}

func TestEndOthers_EndsTheLink(t *testing.T) {
	s := open(t, newStore(t))
	cookie, err := s.LogInWithLink(s.NewLink(LoginLink), "link")
	must(t, err)
	link := s.NewLink(PasswordLink)
	must(t, s.EndOthers(s.Find(cookie)))
	if s.KindOfLink(link) != InvalidLink || s.Find(cookie) == nil {
		t.Errorf("the link is of kind %d, and the own session is %v", s.KindOfLink(link), s.Find(cookie))
	}
}

func TestSetPasswordWithLink_KeepsTheLinkUntilThePasswordIsAcceptable(t *testing.T) {
	s := open(t, newStore(t))
	link := s.NewLink(PasswordLink)
	if _, err := s.SetPasswordWithLink(link, "写真館", "link"); err == nil {
		t.Fatal("three characters were accepted")
	}
	cookie, err := s.SetPasswordWithLink(link, "eight ch", "link")
	must(t, err)
	if s.Find(cookie) == nil || s.KindOfLink(link) != InvalidLink {
		t.Errorf("the session is %v, and the link is of kind %d", s.Find(cookie), s.KindOfLink(link))
	}
}

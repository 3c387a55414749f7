package login

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type fakeKey struct{ isFormer, isClosed atomic.Bool }

func (k *fakeKey) IsCurrent() bool { return !k.isFormer.Load() }
func (k *fakeKey) Close()          { k.isClosed.Store(true) }

func logInAsOwner(t *testing.T, s *Sessions[struct{}]) (cookie string, key *fakeKey) {
	t.Helper()
	key = new(fakeKey)
	cookie, err := s.LogInWithPassword("passphrase", func(string) (Key, error) { return key, nil }, func(bool) string { return "owner" })
	must(t, err)
	return cookie, key
}

func TestKey_EndsWithItsSession(t *testing.T) {
	for name, end := range map[string]func(s *Sessions[struct{}], cookie string, key *fakeKey){
		"logout":       func(s *Sessions[struct{}], cookie string, _ *fakeKey) { must(t, s.End(s.Find(cookie))) },
		"idleness":     func(*Sessions[struct{}], string, *fakeKey) { time.Sleep(sessionTimeout + time.Second) },
		"shutdown":     func(s *Sessions[struct{}], _ string, _ *fakeKey) { s.Close() },
		"new password": func(s *Sessions[struct{}], _ string, _ *fakeKey) { must(t, s.SetPassword("a new password")) },
		"new passphrase": func(s *Sessions[struct{}], cookie string, key *fakeKey) {
			key.isFormer.Store(true)
			s.Find(cookie)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := newStore(t)
			s := open(t, store)
			cookie, key := logInAsOwner(t, s)
			for range 2 {
				time.Sleep(sessionTimeout - time.Hour)
				if s.Find(cookie) == nil || open(t, store).Find(cookie) != nil {
					t.Fatal("the session must be open, and only in memory")
				}
			}
			end(s, cookie, key)
			if !key.isClosed.Load() || s.Find(cookie) != nil {
				t.Errorf("%s has left the key or the session open", name)
			}
		})
	}
}

func TestRekey_FirstKeyReplacesTheStoredSession(t *testing.T) {
	store := newStore(t)
	s := open(t, store)
	defer s.Close()
	before, err := s.LogInWithLink(s.NewLink(LoginLink), "link")
	must(t, err)
	own := s.Find(before)
	after, err := s.Rekey(own, func() (Key, error) { return new(fakeKey), nil })
	must(t, err)
	if s.Find(before) != nil || s.Find(after) != own {
		t.Error("the cookie has not changed")
	}
	if restarted := open(t, store); restarted.CountOthers(nil) > 0 {
		t.Error("the session is still stored")
	}
}

func TestRekey_KeepsTheSessionOpen(t *testing.T) {
	s := open(t, newStore(t))
	defer s.Close()
	cookie, former := logInAsOwner(t, s)
	own := s.Find(cookie)
	token := own.Token("a")
	_, err := s.Rekey(own, func() (Key, error) {
		former.isFormer.Store(true)
		s.Find(cookie) // a live update
		return new(fakeKey), nil
	})
	must(t, err)
	if s.Find(cookie) != own || own.Token("a") != token || own.Token("b") == token || !former.isClosed.Load() {
		t.Error("the session or its tokens have changed, or the former key is open")
	}
}

package owner

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
)

// idleTimeout ends an unused connection of a Key. It is shorter than that of the serving side.
const idleTimeout = time.Minute

// Key is the owner's unlocked key. It lives in memory, for one request or browser session. It is safe for concurrent use.
type Key struct {
	service *Service
	key     *certs.OwnerKey
	digest  [sha256.Size]byte // of the passphrase
	http    *http.Transport
}

// Unlock returns the key of this appliance's owner. The caller must close it.
func (s *Service) Unlock(passphrase string) (*Key, error) {
	stored, err := s.Stored()
	if err != nil {
		return nil, err
	}
	if !stored.Record.Exists() {
		return nil, problem.Fail(problem.CodeNotOwned, "here", s.Name())
	}
	key, err := s.unlock(stored.Record, passphrase)
	if errors.Is(err, certs.ErrNotOwner) {
		return nil, problem.Fail(problem.CodeWrongPassphrase, "here", s.Name())
	}
	if err != nil {
		return nil, err
	}
	k := &Key{service: s, key: key, digest: digestOf(passphrase)}
	// HTTP/2 needs one stream of the mesh for any number of requests, and drains it while a download is paused.
	k.http = &http.Transport{DialTLSContext: k.dial, ForceAttemptHTTP2: true, DisableCompression: true, IdleConnTimeout: idleTimeout}
	return k, nil
}

func (s *Service) unlock(record certs.Ownership, passphrase string) (*certs.OwnerKey, error) {
	s.unlocking.Lock()
	defer s.unlocking.Unlock()
	return record.Unlock(passphrase)
}

func digestOf(passphrase string) [sha256.Size]byte {
	return sha256.Sum256([]byte(certs.NormalPassphrase(passphrase)))
}

// Close ends the key's connections.
func (k *Key) Close() { k.http.CloseIdleConnections() }

// Matches reports whether text is the passphrase of k.
func (k *Key) Matches(text string) bool { return certs.Equal(digestOf(text), k.digest) }

// IsCurrent reports whether this appliance still accepts k.
func (k *Key) IsCurrent() bool { return k.service.accepts(k.key.ID()) }

func (s *Service) accepts(key certs.ID) bool {
	stored, err := s.Stored()
	if err != nil {
		s.Log.Error("the owner's key is refused", "err", err)
		return false
	}
	return stored.Record.Exists() && stored.Record.KeyID() == key
}

// dial connects to the appliance whose ID is the host of address. The exchange of records brings it a passphrase that it
// has missed, and explains a refusal better than a TLS alert.
func (k *Key) dial(ctx context.Context, _, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	id, err := certs.ParseID(host)
	if err != nil {
		return nil, err
	}
	s := k.service
	peer := state.Peer{ID: id, Name: s.Peers.NameOf(id)}
	reply := s.exchange(ctx, peer)
	if !k.IsCurrent() {
		return nil, problem.Fail(problem.CodeWrongPassphrase, "here", s.Name())
	}
	if err := reply.refusal(k.key.ID()); err != nil {
		return nil, err
	}
	stored, err := s.Stored()
	if err != nil {
		return nil, err
	}
	if !stored.Has(id) { // any member can show the public record
		return nil, problem.Fail(problem.CodeNotOwned, "foreign", peer.Name)
	}
	var conn *tls.Conn
	err = s.Contact.AskPeer(ctx, peer, func(ctx context.Context) error {
		stream, err := s.Net.OpenOwner(ctx, id)
		if err != nil {
			return err
		}
		conn = tls.Client(stream, k.key.Client(id))
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = stream.Close() // already broken
			return err
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// Transport sends requests to a member as its owner, whatever their host is. Its errors are of type *problem.Error.
func (k *Key) Transport(to state.Peer) http.RoundTripper { return transport{k, to} }

type transport struct {
	key *Key
	to  state.Peer
}

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Scheme = "https"
	r.URL.Host = t.to.ID.String()
	r.Host = ""
	if isChange(r) {
		event.OwnerRequestSent(t.to.Name, describe(r)).Publish(t.key.service.Log)
	}
	response, err := t.key.http.RoundTrip(r)
	if err == nil {
		return response, nil
	}
	if explained, ok := errors.AsType[*problem.Error](err); ok {
		return nil, explained
	}
	return nil, problem.Errorf(problem.CodeConnectionLost, "lost the connection to %s: %v.", t.to.Name, err)
}

func isChange(r *http.Request) bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }

// describe names a request for the log. It leaves out the parameters, which may name files, except the action of a page.
func describe(r *http.Request) string {
	const maxLength = 200
	text := r.Method + " " + r.URL.Path
	if action := r.URL.Query().Get("do"); action != "" {
		text += " " + action
	}
	return shell.Plain(text[:min(len(text), maxLength)])
}

type keyKey struct{}

// WithKey returns a context whose requests may act on all of the owner's appliances.
func WithKey(ctx context.Context, key *Key) context.Context {
	return context.WithValue(ctx, keyKey{}, key)
}

// KeyOf returns the key that WithKey has stored, or nil.
func KeyOf(ctx context.Context) *Key {
	key, _ := ctx.Value(keyKey{}).(*Key)
	return key
}

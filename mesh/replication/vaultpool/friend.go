package vaultpool

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/stream"
	"btrmesh/stream/gateway"
	"btrmesh/vault/backend"
	"btrmesh/vault/recoverykey"
	"btrmesh/vault/rest"
)

const friendScheme = "friend:"

// friendHints find out why a friend's appliance refuses or does not answer.
var friendHints = hint.List{
	hint.Status.ForOthers().Intro("to see whether its disk is there, ask your friend to run"),
	hint.GuestList.ForOthers().Intro("to see whether you are its guest, ask your friend to run"),
	hint.GatewayStatus.ForOthers().Intro("to see whether it is connected to its gateway, ask your friend to run"),
}

// friend is an appliance that hosts a vault.
type friend struct {
	id      [16]byte // the prefix of its ID
	address string   // host:port, its own or that of its gateway
}

// FriendLocation returns the location of a vault at the appliance that made an invite. The error is one for users.
func FriendLocation(invite certs.Invite, address string) (Location, error) {
	return ParseLocation(friendScheme + certs.FormatPrefix(invite.Inviter) + "@" + address)
}

func parseFriend(text string) (f friend, err error) {
	idText, address, _ := strings.Cut(strings.TrimPrefix(text, friendScheme), "@")
	if f.id, err = certs.ParsePrefix(idText); err != nil {
		return friend{}, problem.Usage("the location of a vault at a friend's has the form friend:ID@HOST, as on the recovery sheet: %v.", err)
	}
	f.address, err = peers.FullAddress(address)
	return f, err
}

func (f friend) location() Location {
	return Location(friendScheme + certs.FormatPrefix(f.id) + "@" + strings.TrimSuffix(f.address, fmt.Sprintf(":%d", peers.DefaultPort)))
}

// isAtSameFriend reports whether two locations name one appliance, whatever its address.
func isAtSameFriend(a, b Location) bool {
	if a.Kind() != AtFriend || b.Kind() != AtFriend {
		return false
	}
	first, firstErr := parseFriend(string(a))
	second, secondErr := parseFriend(string(b))
	return firstErr == nil && secondErr == nil && first.id == second.id
}

// predecessor returns the vault that has the name, the friend and the key of a request, or nil. A friend keeps one
// directory for each key, so whatever the request finds there has taken that vault's place. A friend whose disk is
// not mounted answers with an error, never with an empty directory.
func (s *Set) predecessor(req Request) *Vault {
	v := s.Named(req.Name)
	if v == nil || !isAtSameFriend(v.State().Location, req.Location) || req.Key != v.key {
		return nil
	}
	return v
}

// suggestKnownVaults adds hints to the refusal of a code, which may be meant for a vault that has another name here.
func (s *Set) suggestKnownVaults(req Request, refusal *problem.Error) *problem.Error {
	refusal = refusal.Fact("a code for a vault that your friend has lost works only with that vault's key; " +
		"without the key, ask your friend to end your access and to host the directory again")
	for _, v := range s.All() {
		if v.name != req.Name && isAtSameFriend(v.State().Location, req.Location) {
			fix := hint.VaultAdd.For(v.name, string(req.Location)).Introf("if the code is for vault %s", v.name)
			refusal.Hints = slices.Concat(hint.List{fix}, refusal.Hints)
		}
	}
	return refusal
}

// openFriend returns the storage at a friend. The friend knows its guest by an identity that derives from the recovery
// key, so a new appliance needs nothing but the sheet, and the friend does not learn which appliance calls.
func (s *Set) openFriend(a access) (*rest.Client, error) {
	f, err := parseFriend(string(a.location))
	if err != nil {
		return nil, err
	}
	guest, err := guestIdentity(a.key)
	if err != nil {
		return nil, err
	}
	config := rest.Config{URL: &url.URL{Scheme: "http", Host: "vault", Path: "/"}} // inside the pinned TLS of DialHost
	caller := guest
	if a.invite != nil {
		key := a.invite.Key()
		config.Token = hex.EncodeToString(key[:])
		if caller, err = key.Caller(); err != nil {
			return nil, err
		}
	}
	config.Dial = func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := s.DialHost(ctx, f.address, f.id, guest, caller)
		return conn, explainDial(f, err)
	}
	config.MaxConnections = 12 // half of what a friend's appliance allows
	return rest.New(config), nil
}

func guestIdentity(key recoverykey.Key) (*certs.Identity, error) {
	return certs.DeriveIdentity([]byte(key.Text()), "btrmesh/vault/guest/v1")
}

// explainDial describes a failure to reach a friend. A refusal wraps backend.ErrDenied, so that it is not retried.
func explainDial(f friend, err error) error {
	silent, isSilent := errors.AsType[*stream.UnreachableError](err)
	switch {
	case isSilent && silent.IsClosed():
		return fmt.Errorf("%w: the appliance at %s has no guests, and is not a gateway", backend.ErrDenied, f.address)
	case isSilent && len(silent.Tried) > 0:
		return fmt.Errorf("%s does not answer over TCP (%s)", f.address, silent.Tried[0].Why)
	case errors.Is(err, gateway.ErrNoCallee):
		return fmt.Errorf("%w: the gateway %s has no connection to your friend's appliance, or that has no guest with this key",
			rest.ErrTurnedAway, f.address)
	case errors.As(err, new(*certs.MismatchError)):
		return fmt.Errorf("%w: at %s, %w", backend.ErrDenied, f.address, err)
	}
	return err
}

// Terms returns the conditions that a friend stated last. It returns false for other vaults, and before the first answer.
func (v *Vault) Terms() (rest.Terms, bool) {
	if client, isREST := v.storage.(*rest.Client); isREST && v.State().Location.Kind() == AtFriend {
		return client.Terms()
	}
	return rest.Terms{}, false
}

// SpaceAtFriend returns the space of a vault. Its size is the quota, or less if the friend's disk fills sooner.
func SpaceAtFriend(terms rest.Terms) Space {
	return Space{Free: terms.Free, Total: min(terms.Used+terms.Free, terms.Quota)}
}

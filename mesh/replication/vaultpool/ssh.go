package vaultpool

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/vault/backend"
	"btrmesh/vault/sftp"
)

// ParseHostKey validates the fingerprint of an SSH server, which may be empty. The error is one for users.
func ParseHostKey(text string) (sftp.HostKey, error) {
	key, err := sftp.ParseHostKey(text)
	if err != nil {
		return sftp.HostKey{}, problem.Usage("%v.", err)
	}
	return key, nil
}

// account returns the zero value unless l is on an SSH server.
func (l Location) account() sftp.Account {
	at, _ := sftp.ParseLocation(string(l))
	return at.Account
}

func (s *Set) openSSHServer(a access) (backend.Backend, error) {
	at, err := sftp.ParseLocation(string(a.location))
	if err != nil {
		return nil, problem.Usage("%v.", err)
	}
	login, err := sftp.ParseLogin(a.credentials)
	if err != nil {
		return nil, problem.Usage("%v.", err)
	}
	config := sftp.Config{Location: at, HostKey: a.hostKey, Login: login, Dial: s.Dial}
	if s.isAppliance() {
		config.Spare = &s.spareSSH
	}
	return sftp.New(config), nil
}

// isAppliance is false in a program that makes a single visit, and keeps neither a key nor a connection.
func (s *Set) isAppliance() bool { return !s.Me.IsZero() }

// completeSSH adds the host key and the login that a request for an SSH server omits.
func (s *Set) completeSSH(req Request) (_ Request, err error) {
	known := s.Named(req.Name)
	all := s.All()
	if i := slices.IndexFunc(all, func(v *Vault) bool { return v.State().Location == req.Location }); i >= 0 && req.Name == "" {
		known = all[i] // a recovery is repeated
	}
	if known != nil && known.State().Location.Kind() == OnSSHServer {
		if req, err = known.lendSSHAccess(req); err != nil {
			return Request{}, err
		}
	}
	if req.Credentials == nil && s.isAppliance() {
		req.Credentials, err = s.offeredKey(req.Location)
	}
	return req, err
}

// lendSSHAccess completes a request with the settings of v. A password goes only to the account for which it was given.
// A private key may follow the vault, because a login does not reveal it.
func (v *Vault) lendSSHAccess(req Request) (Request, error) {
	state := v.State()
	former, next := state.Location.account(), req.Location.account()
	if former.Address() == next.Address() {
		req.HostKey = cmp.Or(req.HostKey, state.HostKey)
	}
	mayLend := former == next || v.SSHPublicKey() != ""
	if req.Credentials != nil || !mayLend {
		return req, nil
	}
	stored, err := os.ReadFile(filepath.Join(v.dir, credentialsFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Request{}, fmt.Errorf("read the credentials of vault %s: %w", v.name, err)
	}
	req.Credentials = stored
	return req, nil
}

// offeredKeyFile does not depend on the vault's name or path, which the owner may correct after installing the key.
func (s *Set) offeredKeyFile(at Location) string {
	account := at.account()
	return s.dirOf(fmt.Sprintf("%sssh-key-%.16x", tempPrefix, sha256.Sum256([]byte(account.User+"@"+account.Address()))))
}

// offeredKey returns the generated key for the next vault of an account. Even a dry run stores it, because the owner
// installs it on the server between two requests.
func (s *Set) offeredKey(at Location) ([]byte, error) {
	key, err := os.ReadFile(s.offeredKeyFile(at))
	if !errors.Is(err, fs.ErrNotExist) {
		return key, err
	}
	if key, err = sftp.GenerateKey(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(s.Dir, dirMode); err != nil {
		return nil, err
	}
	if err := writeFile(s.offeredKeyFile(at), key); err != nil {
		return nil, fmt.Errorf("store the SSH key: %w", err)
	}
	return key, nil
}

// claimOfferedKey ends the offer of a key that now belongs to v, so that the next vault gets another.
func (s *Set) claimOfferedKey(v *Vault, credentials []byte) {
	file := s.offeredKeyFile(v.State().Location)
	if offered, err := os.ReadFile(file); err != nil || !bytes.Equal(offered, credentials) {
		return
	}
	if err := removeFile(file); err != nil {
		s.Log.Warn("copy of an SSH key not removed", "vault", v.name, "err", err)
	}
}

// SSHPublicKey returns the line for authorized_keys, or "" unless the vault logs in to an SSH server with a key.
func (v *Vault) SSHPublicKey() string {
	if server, isSSH := v.storage.(*sftp.Client); isSSH {
		return server.PublicKey()
	}
	return ""
}

// LacksSync reports whether the vault's server is known to be unable to flush files to its disk. It does no I/O.
func (v *Vault) LacksSync() bool {
	server, isSSH := v.storage.(*sftp.Client)
	return isSSH && server.LacksSync()
}

// retryLogin ends the pause after a refused login. Only a request of the owner may do so, because servers ban a client
// that keeps trying.
func (v *Vault) retryLogin() {
	if server, isSSH := v.storage.(*sftp.Client); isSSH {
		server.RetryLogin()
	}
}

// explainSSH is explainAdd for an SSH server.
func explainSSH(req Request, err error) *problem.Error {
	if mismatch, isMismatch := errors.AsType[*sftp.HostKeyError](err); isMismatch {
		e := fail.HostKeyNeeded(mismatch.Error(), mismatch.Seen.Fingerprint)
		if mismatch.Expected.Fingerprint != "" {
			e = e.Fact("the server may have been reinstalled, or another machine may be posing as it")
		}
		return e.Fact("compare it with the provider's fingerprints, or run this on the server: %s", sftp.ShowFingerprints).
			Hint(hint.Say("if it is right, %s", phrase.Option("give it with --host-key", "enter it as the host key")))
	}
	if errors.Is(err, sftp.ErrLoginRefused) {
		return errLoginNeeded(req, err)
	}
	failure := problem.Errorf(problem.CodePoolAbsent, "%s cannot be used: %.300s.", req.Location, err)
	if errors.Is(err, backend.ErrStillListed) {
		return failure.Fact(sshPathRule).Fact("a Synology needs sftp:USER@HOST:/SHARED-FOLDER/vault, without /volume1")
	}
	if errors.Is(err, sftp.ErrNoVault) || errors.Is(err, backend.ErrDenied) {
		return failure.Fact(sshPathRule)
	}
	return failure
}

const sshPathRule = "a path starts in the account's home, unless it has a slash of its own: sftp:USER@HOST:/PATH or " +
	"sftp://USER@HOST:PORT//PATH"

func errLoginNeeded(req Request, refusal error) *problem.Error {
	account := req.Location.account()
	login, _ := sftp.ParseLogin(req.Credentials) // opening the storage has validated them
	var e *problem.Error
	switch key := login.PublicKey(); {
	case key != "" && errors.Is(refusal, sftp.ErrProFTPDLoginRefused):
		e = fail.SSHKeyBlockRefused(account.Host, account.User, key, login.PublicKeyBlock())
	case key != "":
		e = fail.SSHKeyRefused(account.Host, account.User, key)
	case len(req.Credentials) > 0:
		e = problem.Errorf(problem.CodeLoginNeeded, "%s does not accept this password for %s.", account.Host, account.User)
	default:
		e = problem.Errorf(problem.CodeLoginNeeded, "%s needs the password or an SSH key of %s.", account.Host, account.User)
	}
	other := phrase.Option("give --ssh-key FILE, or --credentials FILE with the line "+sftp.PasswordVariable+"=PASSWORD",
		"enter a password or a private key")
	return e.Hint(hint.Say("for another login, %s", other))
}

package vaultpool

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/durable"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
	"btrmesh/vault/backend"
	"btrmesh/vault/recoverykey"
	"btrmesh/vault/repo"
	"btrmesh/vault/rest"
	"btrmesh/vault/s3"
	"btrmesh/vault/sftp"
)

// Request adds a vault. With the name of a known vault, it changes the location or the credentials of that one.
type Request struct {
	Name        string // may be empty for an existing vault; see nameFor
	Location    Location
	Credentials []byte
	CACert      string          // PEM certificates to trust for the server
	HostKey     sftp.HostKey    // of an SSH server; zero: the known one
	Invite      *certs.Invite   // the code of the friend at Location, if it has not been used
	Key         recoverykey.Key // zero: the known one, or a new one for a new vault
	ReadData    *bool           // see State.ReadData; nil leaves it as it is
	AsOf        time.Time       // unless zero, first return a bucket or a friend's vault to its state at this time
	SkipDamaged bool            // even if the state at AsOf is incomplete
	MustExist   bool
	TakeOver    bool // even if another appliance writes it
	DryRun      bool
	IsPreview   bool // the Visit only plans, so it need not download again what a dry run has read

	// CheckName and CheckNew may refuse the name of a vault that this appliance does not know, and the location of a new one.
	CheckName func(string) error
	CheckNew  func(Location) error
	// IsInUse reports whether a task or a policy writes to the vault with a name.
	IsInUse func(string) bool

	newKey recoverykey.Key // for a new vault, if Key is zero
}

func (req Request) access() access {
	return access{
		location: req.Location, credentials: req.Credentials, caCert: req.CACert, hostKey: req.HostKey,
		key: cmp.Or(req.Key, req.newKey), invite: req.Invite,
	}
}

// Added is the result of Add.
type Added struct {
	Name          string
	TakenName     string // its name on its last appliance, if it had to get another
	Vault         *Vault // nil in a dry run
	Created       bool   // the repository is new
	Known         bool   // this appliance had the vault already
	Replaced      bool   // it had another repository in this directory of a friend, which is gone
	Moved         bool   // a known name now stands for existing files that no check has seen
	PreviousOwner string // the appliance from which it was taken over, if any
	Shares        []string
	Foreign       int       // snapshots of other programs
	LastWritten   time.Time // the time of its newest snapshot
}

// CheckName validates the name of a vault, which follows the rules for appliances.
func CheckName(name string) error {
	if err := certs.CheckName(name); err != nil {
		return fail.BadName("a vault", name, nil, hint.VaultAdd.Help())
	}
	return nil
}

// Add creates a repository or opens an existing one, and stores its key. Repeating it after an interruption completes it.
func (s *Set) Add(ctx context.Context, req Request) (Added, error) {
	done, err := await(ctx, s.adding)
	if err != nil {
		return Added{}, err
	}
	defer done()
	if req.Name != "" {
		if err := CheckName(req.Name); err != nil {
			return Added{}, err
		}
	}
	req, err = s.complete(req)
	if err != nil {
		return Added{}, err
	}
	// A friend may know the key of an interrupted creation already.
	req.newKey = cmp.Or(keyIn(s.stagingDir(req.Name)), recoverykey.New())
	if req.Location.Kind() == AtFriend && req.Key.IsZero() && req.Invite == nil {
		return Added{}, errKeyNeeded(req)
	}
	storage, err := s.open(req.access())
	if err != nil {
		return Added{}, err
	}
	defer closeStorage(storage) //nolint:errcheck // only idle connections
	added, err := s.addIn(ctx, req, storage)
	if added.Vault != nil && req.Location.Kind() == OnSSHServer {
		s.claimOfferedKey(added.Vault, req.Credentials)
	}
	return added, err
}

// addIn is Add for a completed request and its storage.
func (s *Set) addIn(ctx context.Context, req Request, storage backend.Backend) (Added, error) {
	if !req.AsOf.IsZero() {
		return s.revive(ctx, req, storage)
	}
	exists, err := hasRepository(ctx, req.Location, impatient(storage))
	if server, isSSH := storage.(*sftp.Client); isSSH {
		req.HostKey = server.HostKey() // now with its type
	}
	switch {
	case req.Invite != nil && !req.MustExist && errors.Is(err, backend.ErrDenied):
		return Added{}, s.suggestKnownVaults(req, problem.AsError(explainAdd(req, err)))
	case err != nil:
		return Added{}, explainAdd(req, err)
	case exists:
		if err := tryExisting(ctx, req, storage); err != nil {
			return Added{}, explainAdd(req, err)
		}
		return s.attach(ctx, req, storage)
	case req.MustExist:
		return Added{}, s.errNoRepository(req)
	case s.isTaken(req.Name) && s.predecessor(req) == nil:
		return Added{}, s.errNoRepository(req).Blame(problem.InputName)
	}
	return s.create(ctx, req, storage)
}

// isTaken reports whether a vault has a name, even a broken one.
func (s *Set) isTaken(name string) bool {
	return s.Named(name) != nil || slices.ContainsFunc(s.Broken(), func(b Broken) bool { return b.Name == name })
}

// complete adds to a request the secrets of the vault with its name.
func (s *Set) complete(req Request) (Request, error) {
	known := s.Named(req.Name)
	if known == nil && req.Key.IsZero() && s.isTaken(req.Name) {
		req.Key = keyIn(s.dirOf(req.Name))
	}
	if known != nil && req.Key.IsZero() {
		req.Key = known.key
	}
	if req.Location.Kind() == OnSSHServer {
		return s.completeSSH(req)
	}
	if known == nil {
		return req, nil
	}
	if req.CACert == "" && req.Location == known.State().Location {
		req.CACert = known.State().CACert
	}
	// Credentials go only to the server for which they were given.
	if req.Credentials == nil && req.Location == known.State().Location {
		stored, err := os.ReadFile(filepath.Join(known.dir, credentialsFile))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Request{}, fmt.Errorf("read the credentials of vault %s: %w", known.name, err)
		}
		req.Credentials = stored
	}
	return req, nil
}

func hasRepository(ctx context.Context, at Location, storage backend.Backend) (bool, error) {
	_, err := storage.Size(ctx, backend.Handle{Kind: backend.Config})
	isFailing := errors.Is(err, stall.ErrSilent) || isDiskError(err)
	isEmptyDirectory := at.IsDirectory() && errors.Is(err, backend.ErrUnavailable) && !isFailing
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, sftp.ErrNoVault) || isEmptyDirectory {
		return false, nil
	}
	return err == nil, err
}

func (s *Set) errNoRepository(req Request) *problem.Error {
	e := problem.Errorf(problem.CodeVaultNotFound, "there is no vault at %s.", req.Location)
	if req.Location.IsDirectory() {
		e = e.Fact("if it is on a disk, mount that first; the location is the directory with the file \"config\"")
	}
	if req.Location.Kind() == OnSSHServer {
		e = e.Fact(sshPathRule)
	}
	if req.Location.Kind() == InBucket && req.MustExist {
		e = e.Fact("if its files were deleted from a versioned bucket, %s brings them back",
			phrase.Option("recover --as-of TIME", "a recovery as of an earlier time"))
	}
	if req.Location.Kind() == AtFriend && req.MustExist {
		e = e.Fact("if its files were deleted, %s brings them back",
			phrase.Option("recover --as-of TIME", "a recovery as of an earlier time"))
	}
	if s.isTaken(req.Name) {
		e = e.Fact("a vault called %s exists already; give a new vault another name, or remove that one", req.Name).Hint(hint.VaultList)
	}
	return e
}

// explainAdd converts an error of the storage or the repository to one for users.
func explainAdd(req Request, err error) error {
	switch {
	case errors.As(err, new(*problem.Error)), errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, repo.ErrWrongKey):
		return WrongKey(req.Key, "the key does not open the vault at %s. Nothing was changed.", req.Location)
	case errors.Is(err, s3.ErrNotVersioned), errors.Is(err, s3.ErrNoVaultThen), errors.Is(err, rest.ErrNoVaultThen):
		return problem.Errorf(problem.CodeVaultNotFound, "%v. Nothing was changed.", err)
	case req.Location.Kind() == OnSSHServer:
		return explainSSH(req, err)
	}
	failure := problem.Errorf(problem.CodePoolAbsent, "%s cannot be used: %.300s.", req.Location, err).Blame(rejectedInput(req.Location, err))
	if req.Location.Kind() == AtFriend {
		failure.Hints = friendHints
	}
	if req.Location.Kind() == AtFriend && req.MustExist && errors.Is(err, backend.ErrDenied) {
		failure = failure.Fact("first check the recovery key for a typing error, because your friend's appliance knows you by it")
	}
	if at, notBucket := s3.ParseLocation(string(req.Location)); notBucket == nil && !strings.ContainsAny(at.Host, ".:") {
		failure = failure.Fact("if %s is the bucket, the provider's endpoint is missing; write s3:https://ENDPOINT/BUCKET", at.Host)
	}
	if errors.Is(err, backend.ErrTooLarge) {
		return failure.Fact(raiseSizeLimit)
	}
	if errors.Is(err, backend.ErrUntrusted) {
		return failure.Fact("a private or self-signed server needs its CA certificate, which must cover this host name").
			Fact("give that certificate%s", phrase.ForTerminal(" with --cacert FILE"))
	}
	if req.Location.Kind() == InBucket && errors.Is(err, backend.ErrDenied) {
		return failure.Fact("check the credentials, and that the bucket's policy lets them list, read, write and delete; " +
			"a new policy can take a minute")
	}
	return failure
}

// rejectedInput returns the input that a server has rejected, or "" if err does not tell.
func rejectedInput(at Location, err error) problem.Input {
	switch {
	case errors.Is(err, s3.ErrNoBucket):
		return problem.InputBucket
	case errors.Is(err, s3.ErrAccessKey):
		return problem.InputAccessKey
	case errors.Is(err, s3.ErrSecretKey), at.Kind() == OnRESTServer && errors.Is(err, backend.ErrDenied):
		return problem.InputSecretKey
	}
	return ""
}

// create makes a new repository. The key is stored first, so that no interruption leaves a repository that nobody can open.
func (s *Set) create(ctx context.Context, req Request, storage backend.Backend) (Added, error) {
	if err := errors.Join(req.CheckName(req.Name), req.CheckNew(req.Location)); err != nil {
		return Added{}, err
	}
	if err := checkNewKey(req.Key); err != nil {
		return Added{}, err
	}
	predecessor := s.predecessor(req)
	added := Added{Name: req.Name, Created: true, Replaced: predecessor != nil}
	if req.DryRun {
		return added, nil
	}
	if added.Replaced {
		if err := predecessor.awaitIdle(ctx); err != nil {
			return Added{}, err
		}
	}
	state := s.newState(req)
	req.Key = cmp.Or(req.Key, req.newKey)
	staging, err := s.stage(req)
	if err != nil {
		return Added{}, err
	}
	if err := prepare(ctx, storage); err != nil {
		return Added{}, explainAdd(req, err)
	}
	if err := tryNew(ctx, req.Location, storage); err != nil {
		return Added{}, explainAdd(req, err)
	}
	r, err := repo.Create(ctx, storage, req.Key.Text(), s.newVault(req.Name, staging, state, req.Key, storage).options())
	if err != nil {
		return Added{}, explainAdd(req, err)
	}
	state.ID = r.ID()
	state.CheckedAt = s.Now()
	state.ReadAt = state.CreatedAt
	if err := r.Close(); err != nil {
		return Added{}, err
	}
	added.Vault, err = s.publish(ctx, req.Name, staging, state)
	return added, err
}

// newState returns the state of a vault that this appliance does not know yet. A key that the owner gives is confirmed.
func (s *Set) newState(req Request) State {
	state := State{CreatedAt: s.Now(), RevivedTo: req.AsOf, Epoch: 1}
	state.locate(req)
	state.PrunedAt = state.CreatedAt
	if !req.Key.IsZero() {
		state.ConfirmedAt = state.CreatedAt
	}
	if predecessor := s.predecessor(req); predecessor != nil {
		former := predecessor.State()
		state.ConfirmedAt = former.ConfirmedAt
		state.SetLimit(former.Limit())
		state.ReadData = former.ReadData
		state.SkipsData = former.SkipsData
	}
	state.chooseReadData(req.ReadData)
	return state
}

func (s *Set) stagingDir(name string) string { return s.dirOf(tempPrefix + "adding-" + name) }

// stage writes the secrets of a request into a new directory that Load ignores.
func (s *Set) stage(req Request) (dir string, err error) {
	dir = s.stagingDir(req.Name)
	if err := os.RemoveAll(dir); err != nil {
		return "", err
	}
	for _, name := range []string{snapshotsDir, recordsDir} {
		if err := os.MkdirAll(filepath.Join(dir, name), dirMode); err != nil {
			return "", err
		}
	}
	if err := writeSecrets(dir, req); err != nil {
		return "", err
	}
	return dir, errors.Join(durable.SyncDir(s.Dir), durable.SyncDir(filepath.Dir(s.Dir)))
}

func writeSecrets(dir string, req Request) error {
	if err := writeFile(filepath.Join(dir, keyFile), req.Key.Encode()); err != nil {
		return fmt.Errorf("store the key: %w", err)
	}
	if len(req.Credentials) == 0 {
		return removeFile(filepath.Join(dir, credentialsFile))
	}
	if err := writeFile(filepath.Join(dir, credentialsFile), req.Credentials); err != nil {
		return fmt.Errorf("store the credentials: %w", err)
	}
	return nil
}

// keyIn returns the key of a broken vault or of an interrupted creation, or zero.
func keyIn(dir string) recoverykey.Key {
	text, err := os.ReadFile(filepath.Join(dir, keyFile))
	if err != nil {
		return recoverykey.Key{}
	}
	key, _ := recoverykey.Decode(text) // zero if it is damaged
	return key
}

// publish makes a staged vault one of the appliance. The files of a broken one are moved aside, because its key may differ.
// Those of a predecessor are deleted.
func (s *Set) publish(ctx context.Context, name, staging string, state State) (*Vault, error) {
	if err := writeJSON(filepath.Join(staging, stateFile), state); err != nil {
		return nil, err
	}
	if s.Named(name) != nil {
		if err := s.forget(ctx, name); err != nil {
			return nil, err
		}
	}
	aside := s.dirOf(tempPrefix + "broken-" + name + "-" + rand.Text())
	if err := os.Rename(s.dirOf(name), aside); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err := os.Rename(staging, s.dirOf(name)); err != nil {
		return nil, err
	}
	if err := durable.SyncDir(s.Dir); err != nil {
		return nil, err
	}
	return s.activate(name)
}

func (s *Set) activate(name string) (*Vault, error) {
	v, err := s.load(name)
	if err != nil {
		return nil, fmt.Errorf("load vault %s: %w", name, err)
	}
	s.put(v)
	s.Changed()
	return v, nil
}

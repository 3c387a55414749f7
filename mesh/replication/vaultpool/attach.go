package vaultpool

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/recoverykey"
	"btrmesh/vault/repo"
	"btrmesh/vault/s3"
)

// contents summarises an existing repository.
type contents struct {
	id          format.ID
	manifest    manifest        // the newest; zero if there is none
	key         recoverykey.Key // the reading of the request's key that opens it
	unreadable  int             // see Inheritance
	unsupported int
	foreign     int
	snapshots   []snapshot // as in recognised
	shares      []string
	lastWritten time.Time
}

// attach adds an existing repository.
func (s *Set) attach(ctx context.Context, req Request, storage backend.Backend) (Added, error) {
	state := s.newState(req)
	if req.Key.IsZero() {
		req.Key = keyIn(s.stagingDir(req.Name))
	}
	if req.Key.IsZero() {
		return Added{}, errKeyNeeded(req)
	}
	found, err := s.inspect(ctx, req, storage)
	if err != nil {
		return Added{}, explainAdd(req, err)
	}
	req.Key = found.key
	known := s.withID(found.id)
	if err := s.checkIdentity(req, known); err != nil {
		return Added{}, err
	}
	added := Added{Known: known != nil, Shares: found.shares, LastWritten: found.lastWritten, Foreign: found.foreign}
	isUnnamed := req.Name == "" && known == nil
	if req.Name, err = s.nameFor(req, found); err != nil {
		return Added{}, err
	}
	if isUnnamed && req.Name != found.manifest.Vault {
		added.TakenName = found.manifest.Vault
	}
	added.Name = req.Name
	if found.isOwnedByOther(s, known) {
		added.PreviousOwner = found.manifest.OwnerName
	}
	if added.PreviousOwner != "" && !req.TakeOver {
		return Added{}, errOwned(req, added.PreviousOwner)
	}
	added.Replaced = known == nil && s.predecessor(req) != nil
	added.Moved = added.Replaced || (known != nil && known.State().Location != req.Location)
	state.NeedsCheck = added.Moved
	if known == nil && !added.Replaced {
		if err := s.checkFreeName(req); err != nil {
			return Added{}, err
		}
	}
	if req.Invite != nil && !req.DryRun { // from now on the friend must know the key
		if err := prepare(ctx, storage); err != nil {
			return Added{}, explainAdd(req, err)
		}
	}
	switch {
	case req.DryRun:
	case known != nil:
		added.Vault, err = s.update(ctx, known, req, found)
	default:
		added.Vault, err = s.inherit(ctx, req, state, found)
	}
	return added, err
}

// isOwnedByOther reports whether another appliance was the last to take the vault.
func (c contents) isOwnedByOther(s *Set, known *Vault) bool {
	isOutdated := known != nil && c.manifest.Epoch < known.State().Epoch
	return !c.manifest.Owner.IsZero() && c.manifest.Owner != s.Me && !isOutdated
}

func errKeyNeeded(req Request) error {
	return problem.Errorf(problem.CodeKeyNeeded, "%s holds a vault already, so its recovery key is needed.", req.Location).
		Fact("give the key%s, or choose an empty location for a new vault", phrase.ForTerminal(" with --key-file"))
}

func errOwned(req Request, owner string) error {
	return problem.Errorf(problem.CodeVaultExists, "the vault at %s is written by %s. Only one appliance can write a vault.", req.Location, owner).
		Hint(hint.Again("--take-over", "").Introf("to stop %s from writing it and continue here", owner)).
		Hint(step.RecoverFrom(string(req.Location)).Intro("to restore its shares onto this appliance"))
}

func (s *Set) withID(id format.ID) *Vault {
	for _, v := range s.All() {
		if v.State().ID == id {
			return v
		}
	}
	return nil
}

// checkIdentity fails if a request names a vault other than the known one that is at its location.
func (s *Set) checkIdentity(req Request, known *Vault) error {
	if known != nil && req.Name != "" && req.Name != known.name {
		return problem.Errorf(problem.CodeVaultExists, "the vault at %s is called %s here.", req.Location, known.name).Hint(hint.VaultList)
	}
	return nil
}

func (s *Set) checkFreeName(req Request) error {
	if s.Named(req.Name) != nil {
		return problem.Errorf(problem.CodeVaultExists, "another vault is called %s.", req.Name).Blame(problem.InputName).
			Hint(hint.VaultAdd.ForBlank("OTHER-NAME").For(string(req.Location)).Switch("--take-over"))
	}
	return req.CheckName(req.Name)
}

// withRepository opens a repository only for reading. A lock would collide with our own repairs and prunes.
func (s *Set) withRepository(
	ctx context.Context, req Request, storage backend.Backend, use func(*repo.Repository, recoverykey.Key) error,
) (err error) {
	if err := s.prepareInspection(req); err != nil {
		return err
	}
	r, key, err := openTyped(ctx, storage, req.Key, repo.Options{CacheDir: s.inspectionCache(), Now: s.Now, Visitor: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	return use(r, key)
}

func (s *Set) inspect(ctx context.Context, req Request, storage backend.Backend) (found contents, err error) {
	err = s.withRepository(ctx, req, storage, func(r *repo.Repository, key recoverykey.Key) error {
		found, err = readContents(ctx, r)
		found.key = key
		return err
	})
	return found, err
}

func readContents(ctx context.Context, r *repo.Repository) (contents, error) {
	found := contents{id: r.ID()}
	err := r.Read(ctx, func(ctx context.Context, reader *repo.Reader) error {
		all, unreadable, err := reader.Snapshots(ctx)
		if err != nil {
			return err
		}
		found.unreadable = len(unreadable)
		files, err := recognise(ctx, reader, all, nil)
		found.add(files)
		return err
	})
	slices.Sort(found.shares)
	found.shares = slices.Compact(found.shares)
	return found, err
}

func (c *contents) add(files recognised) {
	for _, why := range files.passedOver {
		if errors.Is(why, errForeign) {
			c.foreign++
		} else {
			c.unsupported++
		}
	}
	for _, m := range files.manifests {
		if m.isNewerThan(c.manifest) {
			c.manifest = m
		}
	}
	c.snapshots = files.snapshots
	for _, s := range seq.Filter(c.snapshots, func(s snapshot) bool { return !s.Facts.isBin() }) {
		c.shares = append(c.shares, s.Facts.Share)
		if s.Facts.Taken.After(c.lastWritten) {
			c.lastWritten = s.Facts.Taken
		}
	}
}

// inheritance returns what an appliance that takes over the vault under a name learns from it.
func (c contents) inheritance(s *Set, name string) Inheritance {
	m := c.manifest
	return Inheritance{
		Setup: m.Setup.movedTo(m.Owner, s.Me, s.localPools(m, name)), From: Origin{Appliance: m.Owner, Name: m.Vault},
		Differing: m.Differing, IsUnread: true,
		Unreadable: c.unreadable, Unsupported: c.unsupported, Foreign: c.foreign, Absent: c.absentShares(),
	}
}

func (c contents) writeRecords(dir string) error {
	for name, content := range c.manifest.Records {
		if err := writeFile(filepath.Join(dir, recordsDir, name), content); err != nil {
			return fmt.Errorf("store the pins: %w", err)
		}
	}
	return nil
}

// inherit stores a vault that this appliance does not know, with the setup and the pins of its manifest.
func (s *Set) inherit(ctx context.Context, req Request, state State, found contents) (*Vault, error) {
	state.ID = found.id
	state.Epoch = found.manifest.Epoch + 1
	state.ReadAt = state.CreatedAt // a recovery must not wait behind a full read
	state.LimitBytesPerSecond = found.manifest.LimitBytesPerSecond
	state.LimitHours = found.manifest.LimitHours
	state.Inherited = found.inheritance(s, req.Name)
	staging, err := s.stage(req)
	if err != nil {
		return nil, err
	}
	if err := found.writeRecords(staging); err != nil {
		return nil, err
	}
	s.inheritCache(staging)
	return s.publish(ctx, req.Name, staging, state)
}

// update gives a known vault the location and the secrets of a request, and takes it back from another appliance.
func (s *Set) update(ctx context.Context, v *Vault, req Request, found contents) (*Vault, error) {
	isTakenBack := found.isOwnedByOther(s, v)
	if isBusy := v.checkIdle() != nil; isBusy && !isTakenBack && v.isUnchangedBy(req) {
		return v, nil // a repeated recovery waits for the repair that its first attempt has started
	}
	if err := s.deactivate(ctx, v.name); err != nil {
		return nil, err
	}
	err := v.rewrite(req, found, isTakenBack)
	updated, loadErr := s.activate(v.name) // even after a failure, with the earlier settings
	return updated, errors.Join(err, loadErr)
}

// isUnchangedBy reports whether a request only repeats the settings of v.
func (v *Vault) isUnchangedBy(req Request) bool {
	state := v.State()
	credentials, _ := os.ReadFile(filepath.Join(v.dir, credentialsFile)) // nil if there are none
	hasSameAccess := req.Location == state.Location && req.Key == v.key && bytes.Equal(req.Credentials, credentials)
	hasSameState := req.AsOf.IsZero() || req.AsOf.Equal(state.RevivedTo)
	hasSameServer := req.HostKey == state.HostKey
	return hasSameAccess && hasSameServer && hasSameState && req.MustExist && req.ReadData == nil && state.TakenOverBy == ""
}

// rewrite changes the local files of a vault that is closed.
func (v *Vault) rewrite(req Request, found contents, isTakenBack bool) error {
	state := v.State()
	if state.Location != req.Location { // no interruption may leave the credentials of one server with another
		if err := removeFile(filepath.Join(v.dir, credentialsFile)); err != nil {
			return err
		}
		state.CheckedAt = time.Time{} // that check saw other storage
		state.Stamp = 0
	}
	state.locate(req)
	state.TakenOverBy = ""
	state.KeyRevoked = false
	state.NeedsCheck = true
	state.RevivedTo = cmp.Or(req.AsOf, state.RevivedTo)
	state.Outage = ""
	state.Protection = s3.Protection{}
	state.ExaminedAt = time.Time{}
	state.LocksProblem = ""
	state.LocksRenewEvery = 0 // the credentials may allow more
	state.chooseReadData(req.ReadData)
	if isTakenBack {
		state.Epoch = max(state.Epoch, found.manifest.Epoch+1)
		state.Inherited = found.inheritance(v.set, v.name)
		if err := errors.Join(found.writeRecords(v.dir), v.forgetAllBut(found.snapshots)); err != nil {
			return err
		}
	}
	if err := writeJSON(filepath.Join(v.dir, stateFile), state); err != nil {
		return err
	}
	return writeSecrets(v.dir, req)
}

// forgetAllBut removes the local record of the snapshots that another owner has deleted.
func (v *Vault) forgetAllBut(stored []snapshot) error {
	files := map[format.ID]bool{}
	for _, s := range stored {
		files[s.File] = true
	}
	for _, s := range v.allSnapshots() {
		if files[s.File] {
			continue
		}
		if err := removeFile(v.snapshotPath(s.Facts.Local)); err != nil {
			return err
		}
	}
	return nil
}

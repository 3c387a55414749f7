package vaultpool

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/vault/backend"
	"btrmesh/vault/repo"
	"btrmesh/vault/sftp"
)

// visitPrefix starts the name of the directory that holds the cache of a visit. It has no secrets.
const visitPrefix = tempPrefix + "btrmesh-visit-"

// Visit is a vault that is open only for reading, with the snapshots, tasks and pins that it had at the start. It is
// in no Set and takes no lock, so the vault's writer does not notice it.
type Visit struct {
	*Vault

	Owner string // the name of the appliance that writes it; empty if it has no manifest

	cache    string // a directory
	giveBack func() // nil unless the cache is borrowed
}

// Visit opens the vault of a request, of which it uses the name, the location, the secrets and AsOf. The error is one
// for users. The caller must call Close.
func (s *Set) Visit(ctx context.Context, req Request) (*Visit, error) {
	req, err := s.complete(req)
	if err != nil {
		return nil, err
	}
	if req.Key.IsZero() {
		return nil, problem.Errorf(problem.CodeKeyNeeded, "the recovery key of the vault at %s is needed.", req.Location)
	}
	req.MustExist = true
	storage, err := s.open(req.access())
	if err != nil {
		return nil, err
	}
	visit := &Visit{Vault: s.newVault(req.Name, s.dirOf(visitPrefix+rand.Text()), s.newState(req), req.Key, storage)}
	visit.isVisited = true
	visit.cache = filepath.Join(visit.dir, cacheDir)
	if giveBack, ok := s.borrowInspection(req); ok {
		visit.cache = s.inspectionCache()
		visit.giveBack = giveBack
	}
	if err := visit.begin(ctx, req); err != nil {
		visit.tellWriter(ctx, err)
		return nil, errors.Join(explainVisit(req, err), visit.Close())
	}
	visit.compareWithWriter(ctx)
	return visit, nil
}

func (v *Visit) begin(ctx context.Context, req Request) error {
	files := v.storage
	if !req.AsOf.IsZero() {
		then, err := stateAsOf(ctx, req, v.storage)
		if err != nil {
			return err
		}
		files = then.files
	}
	exists, err := hasRepository(ctx, req.Location, impatient(files))
	if err != nil {
		return err
	}
	if !exists {
		return v.set.errNoRepository(req)
	}
	options := repo.Options{
		CacheDir: v.cache, Now: v.set.Now, Memory: v.set.Memory, Visitor: true, ExpectsSession: func() bool { return true },
	}
	if v.repository, v.key, err = openTyped(ctx, v.witnessed(files), req.Key, options); err != nil {
		return err
	}
	found, err := readContents(ctx, v.repository)
	if err == nil && found.manifest.Owner.IsZero() { // the writer may have replaced it between the listing and the read
		found, err = readContents(ctx, v.repository)
	}
	if err != nil {
		return err
	}
	req.Key = v.key
	if v.name, err = v.set.nameFor(req, found); err != nil {
		return err
	}
	v.learn(found)
	return nil
}

// learn keeps in memory what a takeover would store.
func (v *Visit) learn(found contents) {
	v.Owner = found.manifest.OwnerName
	v.state.ID = found.id
	v.state.CheckedAt = v.state.CreatedAt
	v.state.Inherited = found.inheritance(v.set, v.name)
	v.state.Inherited.IsUnread = false
	for name, content := range found.manifest.Records {
		v.records[name] = content
	}
	for _, s := range slices.Backward(found.snapshots) { // the best file of each prevails
		s.Notes, s.Differs = found.manifest.Differing[s.Facts.Local]
		v.snapshots[s.Facts.Local] = s
	}
}

// IsVisited reports whether v belongs to a Visit.
func (v *Vault) IsVisited() bool { return v.isVisited }

// Close ends the visit and deletes its own cache.
func (v *Visit) Close() error {
	if v.giveBack != nil {
		defer v.giveBack()
	}
	return errors.Join(v.close(), os.RemoveAll(v.dir))
}

func explainVisit(req Request, err error) error {
	if !errors.Is(err, backend.ErrDenied) || errors.Is(err, sftp.ErrLoginRefused) || req.Location.Kind() == AtFriend {
		return explainAdd(req, err)
	}
	denied := problem.Errorf(problem.CodePoolAbsent, "%s cannot be read: %.300s.", req.Location, err).Blame(rejectedInput(req.Location, err))
	if req.Location.IsDirectory() {
		return denied.Fact("the files of a vault belong to root; use sudo, or a copy that you may read")
	}
	return denied.Fact("check the login%s; it needs the rights to list and to read", phrase.ForTerminal(" in --credentials"))
}

// readAsVisitor runs a session that changes nothing in the vault.
func (v *Vault) readAsVisitor(ctx context.Context, do func(context.Context, *repo.Reader) error) error {
	err := v.opened().Read(ctx, do)
	v.tellWriter(ctx, err)
	if isOutage(err) {
		return &Error{problem.AsError(explainVisit(Request{Location: v.State().Location}, err)), err}
	}
	return err
}

// unlessDeleted returns the error of reading a snapshot. Data that the writer has pruned during a visit is no damage.
func (v *Vault) unlessDeleted(ctx context.Context, s snapshot, readErr error) error {
	if !v.isVisited || !IsDamage(readErr) {
		return readErr
	}
	return v.read(ctx, func(ctx context.Context, r *repo.Reader) error {
		if exists, err := r.HasSnapshot(ctx, s.File); err != nil || exists {
			return cmp.Or(err, readErr)
		}
		return fmt.Errorf("%w: it was deleted while it was read", ErrNoSnapshot)
	})
}

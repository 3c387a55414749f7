package vaultpool

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/vault/backend"
	"btrmesh/vault/recoverykey"
	"btrmesh/vault/repo"
	"btrmesh/vault/rest"
	"btrmesh/vault/s3"
)

// earlierState is the storage of a vault as it was at some time.
type earlierState struct {
	files  backend.Backend // read-only
	revive func(context.Context) error
}

func stateAsOf(ctx context.Context, req Request, storage backend.Backend) (earlierState, error) {
	if bucket, isBucket := storage.(*s3.Bucket); isBucket {
		files, err := bucket.AsOf(ctx, req.AsOf)
		revive := func(ctx context.Context) error {
			_, err := bucket.Revive(ctx, req.AsOf, nil)
			return err
		}
		return earlierState{files, revive}, err
	}
	if friend, isREST := storage.(*rest.Client); isREST && req.Location.Kind() == AtFriend {
		files := friend.AsOf(req.AsOf)
		_, err := impatient(files).Size(ctx, backend.Handle{Kind: backend.Config})
		return earlierState{files, func(ctx context.Context) error { return friend.Revive(ctx, req.AsOf) }}, err
	}
	return earlierState{}, problem.Usage("only a versioned bucket or a friend's appliance has earlier states, so %s does not work here.",
		phrase.Option("--as-of", "an earlier time"))
}

// revive returns the storage to its state at req.AsOf, and then adds the vault. A dry run reads that state instead.
func (s *Set) revive(ctx context.Context, req Request, storage backend.Backend) (Added, error) {
	then, err := stateAsOf(ctx, req, storage)
	if err != nil {
		return Added{}, explainAdd(req, err)
	}
	rehearsal := req
	rehearsal.DryRun = true
	added, err := s.attach(ctx, rehearsal, then.files) // the key must open that state before anything is changed
	if err != nil {
		return Added{}, err
	}
	known := s.Named(added.Name)
	if err := checkFirstRevival(known, req); err != nil {
		return Added{}, err
	}
	isRepeated := known != nil && known.State().RevivedTo.Equal(req.AsOf)
	if isRepeated && s.holdsShares(ctx, req, storage) { // a repetition must not hide later work
		return s.attach(ctx, req, storage)
	}
	if !req.SkipDamaged {
		err := s.withRepository(ctx, req, then.files, func(r *repo.Repository, _ recoverykey.Key) error {
			return checkComplete(ctx, r, req.AsOf)
		})
		if err != nil {
			return Added{}, explainAdd(req, err)
		}
	}
	if req.DryRun {
		return added, nil
	}
	if known != nil {
		if err := known.checkIdle(); err != nil {
			return Added{}, err
		}
	}
	if err := then.revive(ctx); err != nil {
		return Added{}, problem.AsError(explainAdd(req, err)).
			Fact("returning to that state needs storage that can be written and has room")
	}
	return s.attach(ctx, req, storage)
}

// checkComplete fails if the state of a vault at an earlier time lacks anything, as it does once its files begin to
// expire. It reads the index and all directories, but not the contents of files.
func checkComplete(ctx context.Context, r *repo.Repository, at time.Time) error {
	found, err := readContents(ctx, r)
	if err != nil {
		return err
	}
	findings, err := r.Check(ctx, repo.CheckOptions{})
	if err != nil {
		return err
	}
	var lack string
	switch absent := found.absentShares(); {
	case len(findings.Damaged) > 0:
		lack = "data of " + quantity.Count(int64(len(findings.Damaged)), "snapshot") + " is missing"
	case len(findings.BadFiles) > 0:
		lack = quantity.Count(int64(len(findings.BadFiles)), "file") + " cannot be read"
	case len(found.shares) == 0:
		lack = "it has no snapshot"
	case found.manifest.Owner.IsZero():
		lack = "its list of tasks and pins is missing"
	case len(absent) > 0:
		lack = "it has no snapshot of " + strings.Join(absent, ", ")
	default:
		return nil
	}
	return problem.Errorf(problem.CodeVaultNotFound, "the vault's state of %s is incomplete: %.300s. Nothing was changed.",
		at.Format(time.DateTime), lack).
		Fact("deleted files expire, so try a later time; if the vault is intact, recover without %s and then roll back",
			phrase.Option("--as-of", "a time")).
		Fact("as a last resort, %s returns to this state anyway, and hides all later files",
			phrase.Option("--skip-damaged", "skipping damaged files"))
}

// absentShares lists the shares that were being copied to the vault, and have no snapshot in it.
func (c contents) absentShares() []string {
	var absent []string
	for _, t := range c.manifest.Setup.Tasks {
		writesHere := t.Phase.Runs() && t.TargetPool == model.VaultPool(c.manifest.Vault)
		if writesHere && !slices.Contains(c.shares, string(t.Key)) {
			absent = append(absent, string(t.Key))
		}
	}
	return absent
}

// holdsShares reports whether the present storage opens and has snapshots, which it lacks after another attack.
func (s *Set) holdsShares(ctx context.Context, req Request, storage backend.Backend) bool {
	found, err := s.inspect(ctx, req, storage)
	isGone := errors.Is(err, repo.ErrNoRepository) || errors.Is(err, repo.ErrWrongKey) || err == nil && len(found.shares) == 0
	return !isGone
}

// checkFirstRevival refuses another time on an appliance that has recovered already. Its shares would stay as they are,
// and their next run would make them the newest snapshots.
func checkFirstRevival(known *Vault, req Request) error {
	if known == nil {
		return nil
	}
	first := known.State().RevivedTo
	if first.IsZero() || first.Equal(req.AsOf) || !req.IsInUse(known.name) {
		return nil
	}
	return problem.Errorf(problem.CodeShareExists, "this appliance has recovered from vault %s as of %s, and writes to it. Nothing was changed.",
		known.name, first.In(req.AsOf.Location()).Format(time.DateTime)).
		Fact("a snapshot from before that time is still in the vault, so a rollback can return to it").
		Fact("for a later time, recover on another appliance, or on this one with a new state directory and without the restored shares").
		Hint(hint.SnapshotList.ForBlank("SHARE"))
}

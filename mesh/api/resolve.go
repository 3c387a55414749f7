package api

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// findTask resolves the name of a task, that of its share, or a unique prefix of the former. An archived task needs its whole name.
func (a *API) findTask(tx *state.Tx, given string) (state.Task, error) {
	if t, found, err := tx.Task(given); found && err == nil {
		return t, nil
	}
	all, err := tx.Tasks()
	if err != nil {
		return state.Task{}, err
	}
	called := sharetree.TasksCalled(all, given)
	switch own := tasksOfShare(called, given); {
	case len(own) == 1:
		return own[0], nil
	case len(own) > 1:
		return state.Task{}, severalTasks(given, own)
	case len(called) > 0: // as a prefix, the name would select the task of another share
		return state.Task{}, onlyArchivedTasks(given, called)
	}
	return problem.Find("task", given, slices.DeleteFunc(all, isArchived), func(t state.Task) string { return t.Name })
}

// resolveTask calls findTask in a new read transaction.
func (a *API) resolveTask(given string) (state.Task, error) {
	return state.Read(a.Store, func(tx *state.Tx) (state.Task, error) { return a.findTask(tx, given) })
}

// findReplica resolves an address of a local replica, the name of its share, or a unique prefix of its name.
func (a *API) findReplica(ctx context.Context, given string) (inventory.Replica, error) {
	all, err := a.listReplicas(ctx)
	if err != nil {
		return inventory.Replica{}, err
	}
	matches := a.replicasCalled(all, given)
	if len(matches) == 0 {
		first, err := problem.Find("replica", given, all, func(r inventory.Replica) string { return r.Name })
		if err != nil {
			return inventory.Replica{}, a.explainMissingReplica(given, err)
		}
		matches = seq.Filter(all, func(r inventory.Replica) bool { return r.Name == first.Name })
	}
	if len(matches) == 1 {
		return matches[0], nil
	}
	var choices []string
	for _, r := range matches {
		choices = append(choices, r.Address)
	}
	return inventory.Replica{}, fail.AmbiguousName(given, "replica", choices)
}

func hasAddress(r inventory.Replica, given string) bool {
	return slices.Contains(r.Addresses(), strings.TrimPrefix(given, "./"))
}

// explainMissingReplica returns the pool's error if the replica is recorded in an unusable pool,
// and notFound otherwise, with a hint for each disk of another appliance.
func (a *API) explainMissingReplica(replica string, notFound error) error {
	index, err := state.Read(a.Store, (*state.Tx).Replicas)
	for _, r := range index {
		v := a.Engine.Pools.Of(r.Pool, r.PoolName)
		name := r.Share + "@" + a.Peers.NameOf(r.Source)
		if (name == replica || name+":"+r.PoolName == replica) && !v.Usable(false) {
			return &pools.Error{View: v}
		}
	}
	for _, vault := range a.svc.Vaults.All() {
		switch v := vault.View(); {
		case v.Usable(false):
		case strings.HasSuffix(replica, ":"+v.Name):
			return &pools.Error{View: v}
		default:
			notFound = problem.AsError(notFound).Fact("%s", v.Problem)
		}
	}
	for _, v := range a.Engine.Pools.List() {
		if v.There.IsForeign(a.Engine.Pools.Me) {
			notFound = problem.AsError(notFound).
				Fact("pool %s belongs to another appliance%s", v.Name, phrase.ForTerminal("; add --from-disk "+shell.Operand(v.Path)+" to read it")).
				Hint(v.ListFromDisk())
		}
	}
	return errors.Join(err, notFound)
}

// findSnapshot resolves the name or time of a snapshot of r. An empty name selects the newest.
func (a *API) findSnapshot(r inventory.Replica, given string) (receive.Received, error) {
	if given == "" {
		return r.Newest(), nil
	}
	nameAndTime := func(s receive.Received) (string, time.Time) { return s.Dir, s.Taken }
	return snapshots.Choose(given, r.Snapshots, nameAndTime, a.Now().In(a.Zone()))
}

func (a *API) findSendable(ctx context.Context, given string) (tasks.Ends, error) {
	pool, share, err := a.FindShare(ctx, given)
	if err == nil || !strings.Contains(given, "@") {
		return tasks.Ends{Pool: pool, Share: share, Origin: share.UUID}, err
	}
	r, notFound := a.findReplica(ctx, given)
	if notFound != nil && problem.AsError(notFound).Code == problem.CodeAmbiguous {
		return tasks.Ends{}, notFound
	}
	if notFound != nil || r.ID.Source.IsZero() {
		return tasks.Ends{}, err
	}
	if err := requireBtrfs(r.Pool.Name); err != nil {
		return tasks.Ends{}, err
	}
	pool, leave, err := a.Engine.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	if err != nil {
		return tasks.Ends{}, err
	}
	defer leave()
	share, got, err := pool.Received(ctx, r.Source, r.Share, pools.Any)
	share.Name = r.Name
	return tasks.Ends{Pool: pool, Share: share, Origin: got.ShareUUID, From: r.ID.Source}, err
}

func requireBtrfs(pool string) error {
	if vault, isVault := model.VaultOf(pool); isVault {
		return fail.NeedsBtrfs(vault)
	}
	return nil
}

func (a *API) isListed(ctx context.Context, pool, share string) bool {
	return hasShare(a.sharesWith(ctx, nil), pool, share)
}

func hasShare(shares []control.Share, pool, name string) bool {
	return slices.ContainsFunc(shares, func(s control.Share) bool { return s.Pool == pool && s.Name == name })
}

// FindShare finds a share by name, by path, or as POOL:NAME if the name is ambiguous. It does not
// keep the returned pool open.
func (a *API) FindShare(ctx context.Context, given string) (*pools.Pool, btrfs.Share, error) {
	var found []*pools.Pool
	var share btrfs.Share
	var unread, names []string
	plain := ""
	if given != "" {
		given = path.Clean(given) // shell completion appends a slash
	}
	if strings.ContainsRune(given, utf8.RuneError) { // JSON encoding substitutes it for invalid UTF-8
		return nil, share, problem.Usage("%q is not UTF-8. Share names must be valid UTF-8.", given).
			Fact("rename the share first")
	}
	for _, p := range a.Engine.Pools.All(ctx) {
		for _, name := range slices.Compact([]string{given, strings.TrimPrefix(given, p.Name+":")}) { // a name may have a colon
			s, err := p.Share(ctx, name)
			switch {
			case err == nil && s.Top && name == given && !a.isListed(ctx, p.Name, name): // every pool has a top
			case err == nil && p.Name+":"+name == given:
				found, share, names = append(found, p), s, append(names, s.Path)
			case err == nil:
				found, share, names = append(found, p), s, append(names, p.Name+":"+name)
			case errors.Is(err, btrfs.ErrNotSubvolume) && path.IsAbs(name):
				plain = name
			case errors.Is(err, btrfs.ErrNotSubvolume):
				plain = path.Join(p.Path, name)
			case errors.Is(err, fs.ErrInvalid):
				return nil, share, problem.Usage("%q cannot be a share: %v.", given, errors.Unwrap(err))
			case !errors.Is(err, fs.ErrNotExist):
				unread = append(unread, pools.Unreadable(p.Name, err))
			}
		}
	}
	switch {
	case len(found) == 1:
		return found[0], share, nil
	case len(found) > 1:
		return nil, share, fail.AmbiguousShare(given, names)
	case plain != "":
		return nil, share, fail.NotASubvolume(plain)
	}
	for _, s := range a.sharesWith(ctx, nil) {
		for _, stored := range []string{s.Name, s.Pool + ":" + s.Name} {
			if stored != given && spelling.Equal(stored, given) {
				return a.FindShare(ctx, stored)
			}
		}
	}
	if pool, name, ok := sharetree.CutPool(given); ok {
		if _, isPool := a.Engine.Pools.Named(pool); isPool {
			return a.FindShare(ctx, pool+":"+name)
		}
	}
	for _, v := range a.Engine.Pools.Last() {
		if v.Problem != "" {
			unread = append(unread, v.Problem)
		}
	}
	for _, s := range a.sharesWith(ctx, nil) {
		names = append(names, s.Name)
	}
	return nil, share, fail.ShareNotFound(given, a.Name(), problem.Nearest(given, names), unread)
}

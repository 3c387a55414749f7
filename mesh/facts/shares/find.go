package shares

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Origins tells whether btrmesh restored a subvolume of one pool, and from which share.
type Origins interface {
	Restoration(btrfs.Share) (model.Restoration, bool, error)
}

// Pool finds the subvolumes of the shares in an open pool. It changes nothing.
type Pool struct {
	Disk    *pools.Pool
	Store   *state.Store
	Origins Origins
}

// Found is the subvolume that the share of a task has now.
type Found struct {
	match
	Record  state.Share  // as it is stored
	renamed state.Rename // zero unless the recorded subvolume has a new name
}

// Find returns the subvolume of the share of t. If there is none, the error is a *runs.ShareGoneError.
func (p Pool) Find(ctx context.Context, t state.Task) (Found, error) {
	t, record, err := p.reread(t)
	if err != nil {
		return Found{}, err
	}
	named, nameErr := p.Disk.Share(ctx, record.Name)
	isInPlace := nameErr == nil && named.UUID == cmp.Or(record.Subvolume, named.UUID)
	if isInPlace && record.Renamed.From == "" {
		return Found{match: match{named, Same}, Record: record}, nil
	}
	gone := &runs.ShareGoneError{Share: record.Name, Err: cmp.Or(nameErr, runs.ErrNamesake)}
	if nameErr != nil && !errors.Is(nameErr, fs.ErrNotExist) {
		if gone.AbsorbedBy, err = p.absorberOf(ctx, record.Name, nameErr); err != nil {
			return Found{}, fmt.Errorf("inspect %s: %w", record.Name, err)
		}
		if gone.AbsorbedBy == "" { // the share must not follow its subvolume away from a placeholder, or from files that nothing copies
			return Found{}, gone
		}
	}
	m, err := p.search(ctx, t, record)
	if err != nil {
		return Found{}, fmt.Errorf("look for %s: %w", record.Name, err)
	}
	if m.Relation == Gone {
		return Found{}, gone
	}
	found := Found{match: m, Record: record}
	if m.Relation == Same && m.Subvolume.Name != record.Name {
		found.renamed, err = p.describeRename(ctx, record)
	}
	return found, err
}

// IsGone reports whether an error of Find means that the share has no subvolume.
func IsGone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || isOrdinaryData(err) || errors.Is(err, runs.ErrNamesake)
}

// isOrdinaryData reports whether the lookup of a share failed because a directory, file or link has its name.
func isOrdinaryData(err error) bool {
	return errors.Is(err, btrfs.ErrNotSubvolume) || nesting.IsOccupied(err)
}

// AbsorbedBy returns runs.ShareGoneError.AbsorbedBy for an error of Find.
func AbsorbedBy(err error) string {
	if gone, ok := errors.AsType[*runs.ShareGoneError](err); ok {
		return gone.AbsorbedBy
	}
	return ""
}

// absorberOf returns the name of the share that has ordinary data at the path of a part, or "". nameErr is the error of
// looking that part up. An empty directory is no data: a snapshot has one in the place of each part.
func (p Pool) absorberOf(ctx context.Context, name string, nameErr error) (string, error) {
	if !isOrdinaryData(nameErr) {
		return "", nil
	}
	for _, dir := range slices.Backward(nesting.Parents(name)) {
		outer, err := p.Disk.Share(ctx, dir)
		if IsGone(err) {
			continue
		}
		if err != nil || outer.Path == "" {
			return "", err
		}
		isVacant, err := pools.Read(p.Disk, func() (bool, error) { return isVacant(outer.Path + strings.TrimPrefix(name, dir)) })
		if err != nil || isVacant {
			return "", err
		}
		return outer.Name, nil
	}
	return "", nil
}

// IsFolderWithFiles reports whether a plain directory that is not empty has the name of a share.
func IsFolderWithFiles(ctx context.Context, pool *pools.Pool, name string) (bool, error) {
	if _, err := pool.Share(ctx, name); !errors.Is(err, btrfs.ErrNotSubvolume) {
		return false, nil
	}
	isEmpty, err := pools.Read(pool, func() (bool, error) { return isVacant(pool.Path + "/" + name) })
	if err != nil {
		return false, fmt.Errorf("read %s: %w", name, err)
	}
	return !isEmpty, nil
}

// isVacant reports whether a path is missing or an empty directory.
func isVacant(path string) (bool, error) {
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return true, nil
	case nesting.IsOccupied(err):
		return false, nil
	case err != nil:
		return false, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if _, err = dir.Readdirnames(1); errors.Is(err, io.EOF) {
		return true, nil
	}
	return false, err
}

// reread returns t as it is stored, and its record. A run of another task may have moved both since t was read.
func (p Pool) reread(t state.Task) (_ state.Task, record state.Share, err error) {
	err = p.Store.View(func(tx *state.Tx) error {
		stored, isStored, err := tx.Task(t.Name)
		if err != nil {
			return err
		}
		if isStored {
			t = stored
		}
		record, err = Of(tx, t)
		return err
	})
	return t, record, err
}

// search reconciles the share of t together with those that can affect the result.
func (p Pool) search(ctx context.Context, t state.Task, record state.Share) (match, error) {
	d := disk{
		byUUID: map[btrfs.UUID]btrfs.Share{}, byName: map[string]btrfs.Share{},
		ancestry: map[btrfs.UUID][]ancestor{}, lastChange: map[btrfs.UUID]uint64{},
	}
	all := []known{knownOf(record, t)}
	if err := p.observe(ctx, all[0], d); err != nil {
		return match{}, err
	}
	if hasCandidate := len(d.ancestry) > 0; hasCandidate {
		var err error
		if all, err = p.observeOthers(ctx, t, record, d); err != nil {
			return match{}, err
		}
	}
	m := reconcile(all, d)[record.Subvolume]
	own, exists := d.byUUID[record.Subvolume]
	staysBehind := lifecycle.PhaseOf(t).InHandover() && (own.ReadOnly || m.Subvolume.Name != record.Name)
	switch {
	case staysBehind && exists:
		return match{own, Same}, nil
	case staysBehind:
		return match{Relation: Gone}, nil
	}
	return m, nil
}

func knownOf(record state.Share, tasks ...state.Task) known {
	k := known{Share: record}
	for _, t := range tasks {
		k.places = append(k.places, placeOf(t))
		for _, name := range []string{record.Renamed.From, t.Replica()} {
			if record.Renamed.From != "" && !slices.Contains(k.names(), name) {
				k.earlierNames = append(k.earlierNames, name)
			}
		}
	}
	return k
}

// observeOthers returns the share of t, and the others that have or had one of the subvolumes or names in d. It adds
// their subvolumes to d.
func (p Pool) observeOthers(ctx context.Context, t state.Task, record state.Share, d disk) ([]known, error) {
	table, err := state.Read(p.Store, Read)
	if err != nil {
		return nil, err
	}
	isSeen := func(subvolume btrfs.UUID) bool { return d.byUUID[subvolume].ID != 0 }
	groups := map[btrfs.UUID][]state.Task{}
	own := []state.Task{t}
	for _, other := range table.Tasks {
		s := table.Of(other)
		_, hasName := d.byName[s.Name]
		switch {
		case other.Pool != t.Pool || other.Phase == task.Archived || other.Name == t.Name:
		case s.Subvolume == record.Subvolume:
			if !carriesRole(other) {
				own = append(own, other)
			}
		case hasName || isSeen(s.Subvolume) || slices.ContainsFunc(s.Former, isSeen):
			groups[s.Subvolume] = append(groups[s.Subvolume], other)
		}
	}
	all := []known{knownOf(record, own...)}
	for _, tasks := range groups {
		all = append(all, knownOf(table.Of(tasks[0]), tasks...))
	}
	for _, k := range all {
		if err := p.observe(ctx, k, d); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// observe adds to d the subvolume of k, those that have its names, and those around them.
func (p Pool) observe(ctx context.Context, k known, d disk) error {
	own, err := p.Disk.ShareByUUID(ctx, k.Subvolume)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err == nil {
		info, err := p.Disk.Subvolume(own.UUID)
		if err != nil {
			return err
		}
		d.byUUID[own.UUID] = own
		d.lastChange[own.UUID] = info.CTransID
	}
	for _, name := range append(k.names(), nesting.Parents(cmp.Or(own.Name, k.Name))...) {
		named, err := p.Disk.Share(ctx, name)
		if IsGone(err) || errors.Is(err, fs.ErrInvalid) {
			continue
		}
		if err != nil {
			return err
		}
		d.byName[name] = named
		d.byUUID[named.UUID] = named
		if named.UUID == k.Subvolume || !slices.Contains(k.names(), name) {
			continue
		}
		if d.ancestry[named.UUID], err = p.ancestryOf(named.UUID); err != nil {
			return fmt.Errorf("trace the origin of %s: %w", name, err)
		}
	}
	return nil
}

func (p Pool) ancestryOf(uuid btrfs.UUID) ([]ancestor, error) {
	var chain []ancestor
	for !uuid.IsZero() {
		info, err := p.Disk.Subvolume(uuid)
		isDeleted := errors.Is(err, fs.ErrNotExist)
		if err != nil && !isDeleted {
			return nil, err
		}
		restored, isRestored, err := p.Origins.Restoration(btrfs.Share{UUID: uuid})
		if err != nil {
			return nil, err
		}
		link := ancestor{uuid: uuid, isLast: isDeleted || !info.ReceivedUUID.IsZero()}
		parent := cmp.Or(info.ParentUUID, restored.ClonedFrom)
		if isSalvaged := !isDeleted && parent.IsZero(); isRestored && !isSalvaged {
			link.restored = &restored
		}
		chain = append(chain, link)
		if link.isLast {
			break
		}
		uuid = parent
	}
	return chain, nil
}

func (p Pool) describeRename(ctx context.Context, record state.Share) (state.Rename, error) {
	info, err := p.Disk.Subvolume(record.Subvolume)
	if err != nil {
		return state.Rename{}, fmt.Errorf("read subvolume %s: %w", record.Name, err)
	}
	all, err := p.Disk.Shares.Shares(ctx)
	if err != nil {
		return state.Rename{}, fmt.Errorf("list shares: %w", err)
	}
	rename := state.Rename{From: record.Name, LastChange: info.CTransID}
	for _, other := range all {
		rename.NewestID = max(rename.NewestID, other.ID)
	}
	return rename, nil
}

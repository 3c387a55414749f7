package shares

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
)

// Keys locates the identity key and the vault keys of this appliance.
type Keys struct {
	current []state.KeyPlace
	known   []state.KeyPlace // also the former ones
}

// FindKeys locates the files and directories at paths, and ignores those that do not exist. It records their places,
// because a subvolume's clones and copies keep the keys after the state directory has moved.
func FindKeys(store *state.Store, now time.Time, paths ...string) (Keys, error) {
	var keys Keys
	for _, path := range paths {
		subvolume, inside, err := btrfs.Locate(path)
		if errors.Is(err, btrfs.ErrNotBtrfs) || errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return Keys{}, err
		}
		keys.current = append(keys.current, state.KeyPlace{Subvolume: subvolume, Paths: []string{inside}})
	}
	keys.known = keys.current
	err := store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			me.KeyPlaces = keys.merge(me.KeyPlaces, now)
			keys.known = me.KeyPlaces
		})
	})
	return keys, err
}

// merge adds the current places to the stored ones, and dates those that the state directory has left.
func (keys Keys) merge(stored []state.KeyPlace, now time.Time) []state.KeyPlace {
	// The times of snapshots are rounded down to seconds, and the first one may follow the daemon's start at once.
	beforeStart := now.Truncate(time.Second).Add(-time.Nanosecond)
	for i, place := range stored {
		if len(place.Paths) > 0 && place.LeftAt.IsZero() {
			stored[i].LeftAt = beforeStart
		}
	}
	for _, found := range keys.current {
		i := state.IndexOfKeyPlace(stored, found.Subvolume)
		if i < 0 {
			stored = append(stored, found)
			continue
		}
		stored[i].LeftAt = time.Time{}
		if !slices.Contains(stored[i].Paths, found.Paths[0]) {
			stored[i].Paths = append(stored[i].Paths, found.Paths[0])
		}
	}
	return stored
}

// IsEmpty reports whether no share can have the keys.
func (keys Keys) IsEmpty() bool { return len(keys.known) == 0 }

// IsStateDir reports whether a subvolume is the state directory itself.
func (keys Keys) IsStateDir(subvolume btrfs.UUID) bool {
	i := state.IndexOfKeyPlace(keys.current, subvolume)
	return i >= 0 && filepath.Dir(keys.current[i].Paths[0]) == "."
}

// IsStateVolume is like IsStateDir, but only in the container image. That subvolume is no share of the owner.
func (keys Keys) IsStateVolume(subvolume btrfs.UUID) bool {
	return container.IsInside() && keys.IsStateDir(subvolume)
}

// KeyPresence says whether a share has the keys.
type KeyPresence uint8

// The values of KeyPresence.
const (
	KeysUnknown KeyPresence = iota // the share cannot be read
	KeysPresent
	KeysAbsent
)

// AreIn reports whether a share has the keys: in the state directory, or as a clone, a restored copy or a leftover of it.
func (keys Keys) AreIn(pool *pools.Pool, s btrfs.Share) bool {
	return keys.PresenceIn(pool, s) == KeysPresent
}

// PresenceIn is like AreIn, but tells a share without the keys from one that cannot be read.
func (keys Keys) PresenceIn(pool *pools.Pool, s btrfs.Share) KeyPresence {
	isFormerPlace := state.IndexOfKeyPlace(keys.known, s.UUID) >= 0
	switch {
	case state.IndexOfKeyPlace(keys.current, s.UUID) >= 0:
		return KeysPresent
	case keys.IsEmpty(), s.MadeFrom.IsZero() && !isFormerPlace:
		return KeysAbsent
	}
	switch found, err := pools.Read(pool, func() (bool, error) { return keys.search(pool, s) }); {
	case err != nil:
		return KeysUnknown
	case found:
		return KeysPresent
	}
	return KeysAbsent
}

// AreInSnapshot reports whether a snapshot of a share has the keys. It may have been taken before they left the share.
func (keys Keys) AreInSnapshot(pool *pools.Pool, s btrfs.Share, snapshot btrfs.Snapshot) (bool, error) {
	isPlace := state.IndexOfKeyPlace(keys.known, s.UUID) >= 0 || state.IndexOfKeyPlace(keys.known, snapshot.ShareUUID) >= 0
	if keys.IsEmpty() || (s.MadeFrom.IsZero() && !isPlace) {
		return false, nil
	}
	return keys.search(pool, btrfs.Share{UUID: snapshot.UUID})
}

// RefuseKeys returns the error for a copy of a share with the keys in a pool. address is POOL:NAME.
func RefuseKeys(address string) *problem.Error {
	return problem.Usage("%s contains the keys of btrmesh, so only a vault may get a copy of it.", address).
		Fact("to copy it to a pool, move the state directory out of it first").
		Hint(hint.VaultAdd.Help().Remark("a copy in a vault is encrypted"))
}

// search looks at each known path in a share. It goes through the pool, because a mount may hide files at the share's path.
func (keys Keys) search(pool *pools.Pool, s btrfs.Share) (bool, error) {
	root, err := pool.OpenUUID(s.UUID)
	if err != nil {
		return false, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	for _, place := range keys.known {
		for _, at := range place.Paths {
			if found, err := hasKeyAt(root, at, true); found || err != nil {
				return found, err
			}
		}
	}
	return false, nil
}

// hasKeyAt reports whether a snapshot of root would have a file at a path or, with mayBeVaults, the key of a vault below it.
func hasKeyAt(root *os.File, at string, mayBeVaults bool) (bool, error) {
	file, err := btrfs.OpenBeneath(root, at, os.O_RDONLY|syscall.O_NONBLOCK)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.ELOOP):
		return false, nil
	case errors.Is(err, syscall.EXDEV): // a mount may hide it
		return true, nil
	case err != nil:
		return false, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	var top, found syscall.Stat_t
	if err := errors.Join(syscall.Fstat(int(root.Fd()), &top), syscall.Fstat(int(file.Fd()), &found)); err != nil {
		return false, err
	}
	kind := found.Mode & syscall.S_IFMT
	switch {
	case found.Dev != top.Dev: // it is in a nested subvolume
		return false, nil
	case kind != syscall.S_IFDIR || !mayBeVaults:
		return kind == syscall.S_IFREG, nil
	}
	vaults, err := file.Readdirnames(0)
	if err != nil {
		return false, err
	}
	for _, name := range vaults {
		if found, err := hasKeyAt(root, filepath.Join(at, name, "key"), false); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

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
	for i, place := range stored {
		if len(place.Paths) > 0 && place.LeftAt.IsZero() {
			stored[i].LeftAt = now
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

// KeyPresence says whether a share has the keys.
type KeyPresence uint8

// The values of KeyPresence.
const (
	KeysUnknown KeyPresence = iota // the share cannot be read
	KeysPresent
	KeysAbsent
)

// AreIn reports whether a share has the keys: in the state directory, or as a clone, a restored copy or a leftover of it.
func (keys Keys) AreIn(s btrfs.Share) bool { return keys.PresenceIn(s) == KeysPresent }

// PresenceIn is like AreIn, but tells a share without the keys from one that cannot be read.
func (keys Keys) PresenceIn(s btrfs.Share) KeyPresence {
	isFormerPlace := state.IndexOfKeyPlace(keys.known, s.UUID) >= 0
	switch {
	case state.IndexOfKeyPlace(keys.current, s.UUID) >= 0:
		return KeysPresent
	case s.MadeFrom.IsZero() && !isFormerPlace:
		return KeysAbsent
	case s.Path == "":
		return KeysUnknown
	}
	presence := KeysAbsent
	for _, place := range keys.known {
		for _, path := range place.Paths {
			switch found, err := hasKeyAt(filepath.Join(s.Path, path)); {
			case found:
				return KeysPresent
			case err != nil:
				presence = KeysUnknown
			}
		}
	}
	return presence
}

// hasKeyAt reports whether path is a file, or a directory with the key of a vault.
func hasKeyAt(path string) (bool, error) {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if !info.IsDir() {
		return info.Mode().IsRegular(), nil
	}
	found, err := fs.Glob(os.DirFS(path), "*/key")
	return len(found) > 0, err
}

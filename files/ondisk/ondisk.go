// Package ondisk says which copies a directory or a mounted disk holds, and whose they are. It identifies them by ID, so
// the mount point does not matter. It writes nothing, and needs no daemon.
package ondisk

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

// VaultDirectory is the usual directory of the vault on a disk.
const VaultDirectory = "vault"

// Contents are the copies in a directory. The zero value means none.
type Contents struct {
	Vaults []Vault // the directory itself, or else those in it with VaultDirectory first
	Pool   *Pool   // nil unless btrmesh has used the directory as a pool
}

// Vault is a repository in a directory.
type Vault struct {
	Dir   string
	ID    format.ID        // zero if no Known opens it, so it is somebody else's
	Stamp backend.DirStamp // tells the vault from a copy of it; zero unless ID is set

	Exterior Exterior // zero if ID is set
}

// IsForeign reports whether no Known opens v.
func (v Vault) IsForeign() bool { return v.ID == format.ID{} }

// Known is a vault of the caller.
type Known struct {
	Password string
	Dir      string // where it was last; may be empty
}

// Inspect returns the contents of dir. It looks for vaults in dir, directly below it, and at the paths
// that the known ones would have if their disk were mounted at dir. A missing directory is empty. The error says what
// could not be examined, and may accompany other contents.
func Inspect(ctx context.Context, dir string, known ...Known) (Contents, error) {
	var found Contents
	dir = filepath.Clean(dir)
	isOwnVault, err := isVault(dir)
	if err != nil {
		return Contents{}, err
	}
	if isOwnVault {
		v, err := identify(ctx, dir, known)
		return Contents{Vaults: []Vault{v}}, err
	}
	if _, err := os.Lstat(filepath.Join(dir, btrfs.DirName)); err == nil {
		found.Pool = &Pool{Dir: dir}
	}
	usual := filepath.Join(dir, VaultDirectory)
	var failures []error
	for _, candidate := range candidates(dir, known) {
		exists, err := isVault(candidate)
		if candidate == usual { // the others may be private folders of the owner
			failures = append(failures, err)
		}
		if !exists {
			continue
		}
		v, err := identify(ctx, candidate, known)
		found.Vaults = append(found.Vaults, v)
		failures = append(failures, err)
	}
	return found, errors.Join(failures...)
}

// candidates lists the directories below dir that may be vaults.
func candidates(dir string, known []Known) []string {
	var names []string
	entries, _ := os.ReadDir(dir) // the other candidates need no listing
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	for _, k := range known {
		for rest := k.Dir; strings.Contains(rest, "/"); {
			_, rest, _ = strings.Cut(rest, "/")
			names = append(names, rest)
		}
	}
	slices.Sort(names)
	dirs := []string{filepath.Join(dir, VaultDirectory)}
	for _, name := range slices.Compact(names) {
		if name != VaultDirectory {
			dirs = append(dirs, filepath.Join(dir, name))
		}
	}
	return dirs
}

func isVault(dir string) (bool, error) {
	config, err := os.Stat(filepath.Join(dir, string(backend.Config)))
	if err == nil {
		_, err = os.Stat(filepath.Join(dir, string(backend.Key)))
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return false, nil
	}
	return err == nil && config.Mode().IsRegular(), err
}

// identify tries the known keys on the vault in dir.
func identify(ctx context.Context, dir string, known []Known) (Vault, error) {
	storage := backend.NewDir(dir)
	for _, k := range known {
		r, err := repo.Open(ctx, storage, k.Password, repo.Options{Visitor: true})
		if errors.Is(err, repo.ErrWrongKey) || errors.Is(err, repo.ErrDamaged) {
			continue
		}
		if err != nil {
			return Vault{Dir: dir}, err
		}
		stamp, err := storage.Stamp()
		return Vault{Dir: dir, ID: r.ID(), Stamp: stamp}, errors.Join(err, r.Close())
	}
	// Damage in somebody else's vault must not make the disk unusable. It leaves the vault anonymous, which is the cautious answer.
	exterior, _ := readExterior(ctx, storage)
	return Vault{Dir: dir, Exterior: exterior}, nil
}

// Dirs returns the directories of the vaults.
func (c Contents) Dirs() (dirs []string) {
	for _, v := range c.Vaults {
		dirs = append(dirs, v.Dir)
	}
	return dirs
}

// Source says what a command that reads copies takes from a directory.
type Source uint8

// The sources.
const (
	Nothing Source = iota
	FromPool
	FromVault     // Vaults has exactly one
	SeveralVaults // the owner must name one
)

// Source decides what to read. A pool takes precedence over the vaults in it, unless the owner has given a vault's key.
func (c Contents) Source(hasKey bool) Source {
	switch {
	case c.Pool != nil && (!hasKey || len(c.Vaults) == 0):
		return FromPool
	case len(c.Vaults) == 1:
		return FromVault
	case len(c.Vaults) > 1:
		return SeveralVaults
	}
	return Nothing
}

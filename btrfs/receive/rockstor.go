package receive

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/alias"
	"btrmesh/internal/machine/rockstor"
)

// On Rockstor, the data of a snapshot has a private name, and the directory of a replica is escaped further. Their usual
// names are links. Every Target reads both forms; see [btrfs.Pool.UseRockstorNames].

// dataLabel begins the label in the private name of a snapshot's data.
const dataLabel = dataName + "-"

func isPrivateData(name string) bool {
	label, isPrivate := rockstor.Label(name)
	return isPrivate && strings.HasPrefix(label, dataLabel) && !strings.Contains(label, "/")
}

// newDataName returns the name for the data of a new snapshot.
func (t *Target) newDataName() string {
	if !t.pool.UsesRockstorNames() {
		return dataName
	}
	return rockstor.PrivateName(dataLabel + rand.Text())
}

// dataEntry returns the name that the data in a snapshot directory has, or had before it was deleted.
func dataEntry(dir *os.File) (string, error) {
	var st unix.Stat_t
	if unix.Fstatat(int(dir.Fd()), dataName, &st, unix.AT_SYMLINK_NOFOLLOW) == nil && st.Mode&unix.S_IFMT != unix.S_IFLNK {
		return dataName, nil
	}
	names, err := subdirs(dir) // reading the link would write its access time, and wake the disk
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(names, isPrivateData); i >= 0 {
		return names[i], nil
	}
	if deleted := alias.Target(dir, dataName); isPrivateData(deleted) {
		return deleted, nil
	}
	return dataName, nil
}

// openData opens the data in a snapshot directory. The name of the file is that of its entry.
func openData(dir *os.File) (*os.File, error) {
	data, err := openDir(dir, dataName)
	if !alias.MayBeRenamed(err) {
		return data, err
	}
	name, err := dataEntry(dir)
	if err != nil {
		return nil, err
	}
	return openDir(dir, name)
}

// forRockstor returns the place that a replica has on Rockstor. The names of appliances need no escaping.
func (p place) forRockstor() place { return place{p.source, rockstor.EscapeDir(p.share)} }

// usual returns the place that the replica of a share has on other systems, given the one where it was found.
func (p place) usual(share string) place {
	usual := place{p.source, escape(share)}
	if usual.forRockstor() != p {
		return p
	}
	return usual
}

// removeLinksTo removes the links that lead to the directory of a replica.
func removeLinksTo(source *os.File, share string) error {
	names, err := entries(source)
	for _, name := range names {
		if alias.Target(source, name) == share {
			err = errors.Join(err, discardEntry(source, name, 0))
		}
	}
	return err
}

// RenameForRockstor is like [btrfs.Pool.RenameForRockstor] for replicas and checkpoints.
func (t *Target) RenameForRockstor(ctx context.Context) (int, error) {
	if err := t.lock(ctx); err != nil {
		return 0, err
	}
	defer t.unlock()
	r := &renaming{Target: t}
	// The directories come first, because they keep Rockstor from starting.
	if err := errors.Join(t.places(ctx, r.directory), t.places(ctx, r.snapshots), r.checkpoints()); err != nil {
		return r.done, fmt.Errorf("rename replicas: %w", err)
	}
	return r.done, nil
}

// renaming holds the state of one call to RenameForRockstor.
type renaming struct {
	*Target
	done int
}

func (r *renaming) count(err error) error {
	if err == nil {
		r.done++
	}
	return err
}

func (r *renaming) directory(at place) error {
	if at == at.forRockstor() {
		return nil
	}
	source, err := r.pool.FindDir(replicasName, at.source)
	if err != nil {
		return err
	}
	defer release(source)
	return r.count(alias.Rename(source, at.share, at.forRockstor().share))
}

func (r *renaming) snapshots(at place) error {
	replica, err := r.openPlace(at)
	if err != nil {
		return err
	}
	defer release(replica)
	names, err := subdirs(replica)
	for _, name := range names {
		err = errors.Join(err, r.snapshot(replica, name))
	}
	return err
}

func (r *renaming) snapshot(replica *os.File, name string) error {
	found := readReceived(replica, name)
	if found.UUID.IsZero() || found.PrivateName != "" { // listings report why data cannot be read
		return nil
	}
	dir, err := openDir(replica, name)
	if err != nil {
		return err
	}
	defer release(dir)
	return r.count(alias.Rename(dir, dataName, rockstor.PrivateName(dataLabel+found.UUID.String())))
}

func (r *renaming) checkpoints() error {
	incoming, err := r.pool.Dir(incomingName)
	if err != nil {
		return err
	}
	defer release(incoming)
	names, err := subdirs(incoming)
	for _, staging := range names {
		if r.claim(staging) { // otherwise a run is about to replace the checkpoint
			err = errors.Join(err, r.checkpoint(incoming, staging))
			r.unclaim(staging)
		}
	}
	return err
}

func (r *renaming) checkpoint(incoming *os.File, staging string) error {
	c, err := stagedCheckpoint(incoming, staging)
	if err != nil || !strings.HasPrefix(c.name, checkpointPrefix) {
		return err
	}
	fd := int(incoming.Fd())
	err = unix.Renameat2(fd, staging+"/"+c.name, fd, staging+"/"+rockstor.PrivateName(c.name), unix.RENAME_NOREPLACE)
	return r.count(os.NewSyscallError("rename checkpoint", err))
}

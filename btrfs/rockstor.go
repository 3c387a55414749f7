package btrfs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/alias"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/btrfs/sendstream"
	"btrmesh/internal/machine/rockstor"
)

// Rockstor tells snapshots apart only by their base names, and those of one round are all called TIME. On Rockstor, a
// source snapshot therefore has a private name, and TIME is a link to it. Every Pool reads both forms.
//
// The private name is hidden, so that neither scripts nor Samba's Previous Versions list the snapshot twice.

// UseRockstorNames gives new subvolumes below .btrmesh names that do not confuse Rockstor. Call it before any other method.
func (p *Pool) UseRockstorNames() { p.rockstorNames = true }

// UsesRockstorNames reports whether [Pool.UseRockstorNames] was called.
func (p *Pool) UsesRockstorNames() bool { return p.rockstorNames }

func privateSnapshotName(share, name string) string {
	return "." + rockstor.PrivateName(name+"-"+share)
}

// privatePath converts a [Snapshot.Path].
func privatePath(at string) string {
	dir, name := path.Split(at)
	return dir + privateSnapshotName(path.Base(dir), name)
}

// usualName undoes privateSnapshotName, and returns any other name unchanged.
func usualName(entry string) string {
	label, isPrivate := rockstor.Label(strings.TrimPrefix(entry, "."))
	if !isPrivate {
		return entry
	}
	name, _, _ := strings.Cut(label, "-")
	if _, isTime := parseSnapshotName(name); !isTime {
		return entry
	}
	return name
}

// usualPath undoes privatePath, and returns any other path unchanged.
func usualPath(at string) string {
	dir, entry := path.Split(at)
	name := usualName(entry)
	if name == entry || privatePath(dir+name) != at {
		return at
	}
	return dir + name
}

// snapshotInfo describes the subvolume that has a [Snapshot.Path] in either form.
func (p *Pool) snapshotInfo(at string) (Subvolume, error) {
	info, err := InfoBeneath(p.dir, at)
	if alias.MayBeRenamed(err) {
		return InfoBeneath(p.dir, privatePath(at))
	}
	return info, err
}

// createLinked makes the link name, and then has create make entry. It returns EEXIST if either exists.
func createLinked(dir *os.File, name, entry string, create func(entry string) error) error {
	if err := unix.Symlinkat(entry, int(dir.Fd()), name); err != nil {
		return sys.Fail("create link", dir.Name()+"/"+name, err)
	}
	if err := create(entry); err != nil {
		return errors.Join(err, unix.Unlinkat(int(dir.Fd()), name, 0))
	}
	return nil
}

// removeAlias removes the link that is left at the [Snapshot.Path] of a deleted snapshot. It ignores anything else.
func (p *Pool) removeAlias(at string) error {
	if alias.Target(p.dir, at) != path.Base(privatePath(at)) {
		return nil
	}
	dir, name := path.Split(at)
	return p.unlink(snapshotsName, path.Base(dir), name)
}

// RenameForRockstor gives the existing source snapshots the names of [Pool.UseRockstorNames], and returns how many it
// renamed. They keep their identity, and their paths keep resolving. It continues after errors. After an interruption,
// another call renames the rest.
func (p *Pool) RenameForRockstor(ctx context.Context) (renamed int, err error) {
	defer sys.WrapError("rename snapshots", p.path, &err)
	p.holds.Lock()
	defer p.holds.Unlock()
	var failed error
	err = eachName(p.dir, snapshotsPath, func(snapshots *os.File, share string) error {
		return eachName(snapshots, share, func(dir *os.File, name string) error {
			if _, isTime := parseSnapshotName(name); !isTime {
				return nil
			}
			_, err := InfoBeneath(dir, name)
			if isNoDirectory(err) || errors.Is(err, ErrNotSubvolume) {
				return nil
			}
			if err == nil {
				err = alias.Rename(dir, name, privateSnapshotName(share, name))
			}
			if err == nil {
				renamed++
			}
			failed = errors.Join(failed, err)
			return context.Cause(ctx)
		})
	})
	return renamed, errors.Join(err, failed)
}

// SnapshotBaseNames returns the base name of every btrfs snapshot in the file system, including those of other tools.
func (p *Pool) SnapshotBaseNames(ctx context.Context) (names []string, err error) {
	defer sys.WrapError("list subvolumes of", p.path, &err)
	f, err := readForest(ctx, p.dir)
	for _, t := range f {
		if t.linked && !t.ParentUUID.IsZero() {
			names = append(names, t.name)
		}
	}
	return names, err
}

// withUsualName returns a send stream that calls its snapshot by its usual name. The name is part of the stream's
// fingerprint, so a transfer that began before the snapshot was renamed could otherwise not resume.
func withUsualName(stream io.Reader) io.Reader {
	var consumed bytes.Buffer
	var first sendstream.Command
	rest := io.MultiReader(&consumed, stream)
	head := sendstream.NewReader(io.TeeReader(stream, &consumed), sendstream.Limits{})
	if head.Next(&first) != nil {
		return rest // its reader meets the same error
	}
	name := usualName(string(first.Path))
	if name == string(first.Path) {
		return rest
	}
	first.Path = []byte(name)
	renamed := sendstream.NewEncoder(head.Version())
	_ = renamed.Append(&first) // a valid command stays valid with a shorter name
	consumed.Next(int(head.Offset()))
	return io.MultiReader(bytes.NewReader(renamed.Bytes()), rest)
}

package receive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/alias"
)

// Below .btrmesh on a pool:
//
//	incoming/<source ID>-<hash of the share>-<UUID of the snapshot>/{data,ck-<position>,snapshot.json}
//	replicas/<source>/<share>/<UTC time>/{data,snapshot.json}
//	replicas/<source>/<share>/latest -> <UTC time>/data
//	replicas/<source>/<share>/promoted.json
//
// On Rockstor, <share> and data can be links; see rockstor.go.
const (
	incomingName = "incoming"
	replicasName = "replicas"
	dataName     = "data"
	sidecarName  = "snapshot.json"
	latestName   = "latest"
	newLatest    = ".latest" // temporary name used to replace latest atomically
	markName     = "promoted.json"
)

// maxComponent is the longest name of a directory entry, in bytes.
const maxComponent = 255

// shortID is the length of the ID prefix that distinguishes appliances with the same name.
const shortID = 7

// escape encodes text as a single path component: "%", "/", control characters and a leading
// "." become %XX. Distinct inputs yield distinct results.
func escape(text string) string {
	var b strings.Builder
	for i := range len(text) {
		c := text[i]
		if c == '%' || c == '/' || c < ' ' || c == 0x7f || c == '.' && i == 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// component escapes text and checks its length.
func component(text string) (string, error) {
	name := escape(text)
	if name == "" {
		return "", errors.New("it is empty")
	}
	if len(name) > maxComponent {
		return "", fmt.Errorf("directory name is %d bytes long, the limit is %d", len(name), maxComponent)
	}
	return name, nil
}

// CheckShareName returns an error if a target cannot store a replica under the given share name.
func CheckShareName(name string) error {
	_, err := component(name)
	return err
}

// sourceNames returns the candidate directories for a source under replicas/, in order of
// preference. Later ones resolve conflicts between sources with the same name.
func sourceNames(name, id string) []string {
	short := id[:min(shortID, len(id))]
	return []string{escape(name), escape(name) + "-" + short, escape(name) + "-" + id}
}

// place holds the two directory names that locate a replica under replicas/.
type place struct{ source, share string }

func (p place) path(pool string) string {
	return filepath.Join(pool, ".btrmesh", replicasName, p.source, p.share)
}

// below returns the path of the entry name in p, or of p if name is empty, relative to
// .btrmesh.
func (p place) below(name string) string {
	path := replicasName + "/" + p.source + "/" + p.share
	if name != "" {
		path += "/" + name
	}
	return path
}

// locate returns the directory for a replica's next snapshot. An existing replica keeps its
// directory even if the source was renamed. A new one gets the first candidate that no other
// source owns. The caller must hold the lock.
func (t *Target) locate(ctx context.Context, replica Replica, found bool, s *Spec) (place, error) {
	if found {
		return replica.place, nil
	}
	names := sourceNames(s.SourceName, s.Source)
	for _, name := range names {
		owner, err := t.owner(ctx, name)
		if err != nil {
			return place{}, err
		}
		if owner == "" || owner == s.Source {
			return place{name, escape(s.Share)}, nil
		}
	}
	return place{}, fmt.Errorf("every directory of %v belongs to another source", names)
}

// makePlace opens the directory of a replica, creating it if necessary. The caller must hold the lock.
func (t *Target) makePlace(at place) (*os.File, error) {
	dir, err := t.openPlace(at)
	if !isAbsent(err) {
		return dir, err
	}
	source, err := t.pool.Dir(replicasName, at.source)
	if err != nil {
		return nil, err
	}
	defer release(source)
	escaped := at.forRockstor().share
	isLinked := t.pool.UsesRockstorNames() || alias.Target(source, at.share) == escaped
	if escaped == at.share || !isLinked {
		return t.pool.Dir(replicasName, at.source, at.share)
	}
	if err := alias.Add(source, at.share, escaped); err != nil {
		return nil, err
	}
	return t.pool.Dir(replicasName, at.source, escaped)
}

// owner returns the ID of the source that replicas/name belongs to, or "" if it is free.
func (t *Target) owner(ctx context.Context, name string) (string, error) {
	known, _, err := t.lastCatalog()
	if err != nil {
		return "", err
	}
	if source, err := t.ownerIn(ctx, known, name); err == nil && source != "" { // any of its replicas tells
		return source, nil
	}
	c, listErr := t.catalog(ctx)
	if source, err := t.ownerIn(ctx, c, name); err != nil || source != "" {
		return source, err
	}
	return "", listErr
}

func (t *Target) ownerIn(ctx context.Context, c *catalog, name string) (string, error) {
	for _, at := range c.places {
		if at.source != name {
			continue
		}
		if r, err := t.read(ctx, c, at); err != nil || r.Source != "" {
			return r.Source, err
		}
	}
	return "", nil
}

// setLatest atomically points the replica's latest symlink to the data of the named snapshot.
func setLatest(replica *os.File, name string) error {
	fd, want := int(replica.Fd()), name+"/"+dataName
	if readLatest(replica) == want {
		return nil
	}
	if err := unix.Unlinkat(fd, newLatest, 0); err != nil && !isAbsent(err) {
		return fmt.Errorf("remove %s: %w", newLatest, err)
	}
	if err := unix.Symlinkat(want, fd, newLatest); err != nil {
		return fmt.Errorf("create %s: %w", newLatest, err)
	}
	if err := unix.Renameat(fd, newLatest, fd, latestName); err != nil {
		return fmt.Errorf("replace %s: %w", latestName, err)
	}
	return nil
}

// readLatest returns the target of the latest symlink, or "" if it cannot be read.
func readLatest(replica *os.File) string {
	var b [2 * maxComponent]byte
	n, err := unix.Readlinkat(int(replica.Fd()), latestName, b[:])
	if err != nil {
		return ""
	}
	return string(b[:n])
}

// inheritSearchable lets all users pass through a snapshot's directory if the operator has opened the
// replica's directory to them, for a read-only view that is mounted outside .btrmesh.
func inheritSearchable(snapshot, replica *os.File) error {
	info, err := replica.Stat()
	if err != nil || info.Mode()&0o001 == 0 {
		return err
	}
	return snapshot.Chmod(0o711)
}

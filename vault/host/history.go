package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"

	"btrmesh/vault/backend"
)

// lastingKinds are the kinds that have a history, in the order in which a revival restores them. The config file comes
// last, so that an emptied vault does not open before it is complete.
var lastingKinds = []backend.Kind{backend.Pack, backend.Index, backend.Snapshot, backend.Key, backend.Config}

// version is a file during the time in which it was current.
type version struct {
	file  backend.Handle
	from  time.Time
	until time.Time // zero if it still is
	size  int64
	inode uint64
}

func (v version) isCurrent() bool { return v.until.IsZero() }

func (v version) wasCurrentAt(t time.Time) bool {
	return !v.from.After(t) && (v.isCurrent() || v.until.After(t))
}

// arrivalOf returns the time of a current file. One in the future comes from a wrong clock. The file then counts as
// having always been there, because an extra file does a state no harm, and a missing one does.
func arrivalOf(info fs.FileInfo, now time.Time) time.Time {
	if info.ModTime().After(now) {
		return time.Unix(0, 0)
	}
	return info.ModTime()
}

func deletedDirOf(kind backend.Kind) string { return path.Join(deletedDir, string(kind)) }

// stored returns the handle under which backend.Dir finds the version.
func (v version) stored() backend.Handle {
	if v.isCurrent() {
		return v.file
	}
	name := fmt.Sprintf("%s.%d.%d", v.file.Name, v.from.UnixNano(), v.until.UnixNano())
	return backend.Handle{Kind: backend.Kind(deletedDirOf(v.file.Kind)), Name: name}
}

func (v version) path() string { return v.stored().Path() }

// parseDeleted is the inverse of stored.
func parseDeleted(kind backend.Kind, name string) (version, bool) {
	parts := strings.Split(name, ".")
	if len(parts) != 3 {
		return version{}, false
	}
	from, fromErr := strconv.ParseInt(parts[1], 10, 64)
	until, untilErr := strconv.ParseInt(parts[2], 10, 64)
	v := version{file: backend.Handle{Kind: kind, Name: parts[0]}, from: time.Unix(0, from), until: time.Unix(0, until)}
	return v, fromErr == nil && untilErr == nil && v.stored().Name == name
}

// history is a listing of all versions. It takes about 200 bytes for each.
type history struct {
	versions []version // the current ones first
	lastPast past      // a recovery asks for the same time in every request
}

// readHistory needs the turn.
func (s *Store) readHistory(ctx context.Context, root *os.Root) (*history, error) {
	h := new(history)
	add := func(v version) error {
		info, err := root.Lstat(v.path())
		if err != nil {
			return err
		}
		if v.isCurrent() {
			v.from = arrivalOf(info, s.now())
		}
		v.size = info.Size()
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			v.inode = stat.Ino
		}
		h.versions = append(h.versions, v)
		return ctx.Err()
	}
	for _, kind := range lastingKinds {
		err := s.files.List(ctx, kind, func(file backend.Info) error { return add(version{file: backend.Handle{Kind: kind, Name: file.Name}}) })
		if err != nil {
			return nil, err
		}
	}
	for _, kind := range lastingKinds {
		entries, err := fs.ReadDir(root.FS(), deletedDirOf(kind))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, entry := range entries {
			v, isDeleted := parseDeleted(kind, entry.Name())
			if !isDeleted {
				continue
			}
			if err := add(v); err != nil {
				return nil, err
			}
		}
	}
	return h, nil
}

// past is the vault at an earlier time. It implements Files, and has no locks.
type past struct {
	at       time.Time
	files    *backend.Dir
	versions map[backend.Handle]version
}

// pastAt needs the turn.
func (s *Store) pastAt(ctx context.Context, root *os.Root, at time.Time) (past, error) {
	if s.history != nil && s.history.lastPast.at.Equal(at) {
		return s.history.lastPast, nil
	}
	m, err := readMarker(root)
	if err != nil {
		return past{}, err
	}
	if at.Before(m.CompleteSince) {
		return past{}, fmt.Errorf("%w: files deleted until %s have expired", ErrNoVaultThen, m.CompleteSince.UTC().Format(time.RFC3339))
	}
	if s.history == nil {
		if s.history, err = s.readHistory(ctx, root); err != nil {
			return past{}, err
		}
	}
	then := past{at: at, files: s.files, versions: map[backend.Handle]version{}}
	for _, v := range s.history.versions {
		// A reopened period can overlap that of another config file, which then arrived later.
		if other, isTaken := then.versions[v.file]; v.wasCurrentAt(at) && (!isTaken || v.from.After(other.from)) {
			then.versions[v.file] = v
		}
	}
	if _, hasConfig := then.versions[backend.Handle{Kind: backend.Config}]; !hasConfig {
		return past{}, fmt.Errorf("%w: the vault did not exist then", ErrNoVaultThen)
	}
	s.history.lastPast = then
	return then, nil
}

func (p past) Load(ctx context.Context, h backend.Handle, offset int64, buf []byte) error {
	v, ok := p.versions[h]
	if !ok {
		return fs.ErrNotExist
	}
	return p.files.Load(ctx, v.stored(), offset, buf)
}

func (p past) Size(_ context.Context, h backend.Handle) (int64, error) {
	v, ok := p.versions[h]
	if !ok {
		return 0, fs.ErrNotExist
	}
	return v.size, nil
}

func (p past) List(_ context.Context, kind backend.Kind, visit func(backend.Info) error) error {
	for h, v := range p.versions {
		if h.Kind != kind {
			continue
		}
		if err := visit(backend.Info{Name: h.Name, Size: v.size}); err != nil {
			return err
		}
	}
	return nil
}

// Expire deletes the deleted files for which hasExpired reports true, and measures the usage again.
// It does no I/O if there are none.
func (s *Store) Expire(ctx context.Context, hasExpired func(deletedAt time.Time) bool) error {
	if _, err := s.Usage(ctx); err != nil || !s.balance().hasDeleted {
		return err
	}
	return s.exclusively(ctx, func(root *os.Root) error {
		h, err := s.readHistory(ctx, root)
		if err != nil {
			return err
		}
		m, err := readMarker(root)
		if err != nil {
			return err
		}
		var expired []version
		for _, v := range h.versions {
			if v.isCurrent() || !hasExpired(v.until) {
				continue
			}
			expired = append(expired, v)
			if v.until.After(m.CompleteSince) && !v.until.After(s.now()) { // a wrong clock must not hide later states
				m.CompleteSince = v.until
			}
		}
		if len(expired) > 0 {
			if err := expire(root, m, expired); err != nil {
				return err
			}
		}
		return s.measure(ctx, root)
	})
}

// expire records the loss of earlier states before it happens. On a full disk it has to make room first.
func expire(root *os.Root, m marker, expired []version) error {
	markerErr := writeMarker(root, m)
	if markerErr != nil && !errors.Is(markerErr, syscall.ENOSPC) && !errors.Is(markerErr, syscall.EDQUOT) {
		return markerErr
	}
	for _, v := range expired {
		if err := root.Remove(v.path()); err != nil {
			return err
		}
	}
	if markerErr != nil {
		return writeMarker(root, m)
	}
	return nil
}

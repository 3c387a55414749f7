package sftp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"

	"btrmesh/vault/backend"
)

// parallelListings is how many of the 256 directories of packs are read at once. Each takes four round trips.
const parallelListings = 64

// ErrNoVault is the backend.ErrUnavailable of a server that answers, but has no vault in the directory.
var ErrNoVault = fmt.Errorf("%w", backend.ErrUnavailable)

var errShort = fmt.Errorf("%w", io.ErrUnexpectedEOF)

// pathOf returns the server's path for a name in the vault.
func (c *Client) pathOf(name string) string { return path.Join(c.config.Location.Path, name) }

// inVault is like do, but tells a missing file from a missing vault.
func (c *Client) inVault(ctx context.Context, name string, operation func(*session) error) error {
	return c.do(ctx, name, func(s *session) error {
		err := operation(s)
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := c.checkPresent(s); err != nil {
			return err
		}
		return fs.ErrNotExist
	})
}

func (c *Client) checkPresent(s *session) error {
	for _, kind := range []backend.Kind{backend.Key, backend.Config} {
		if _, err := s.Stat(c.pathOf(string(kind))); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	at := c.config.Location
	return fmt.Errorf("%w: %s has no vault in %s; its disk may not be mounted", ErrNoVault, at.Host, at.Path)
}

// Load implements backend.Backend. It cannot bypass the server's cache.
func (c *Client) Load(ctx context.Context, h backend.Handle, offset int64, buf []byte) error {
	name := c.pathOf(h.Path())
	private := make([]byte, len(buf))
	if err := c.inVault(ctx, name, func(s *session) error { return s.read(name, offset, private) }); err != nil {
		return err
	}
	copy(buf, private)
	return nil
}

func (s *session) read(name string, offset int64, buf []byte) error {
	file, err := s.Open(name)
	if err != nil {
		return err
	}
	defer s.closeInBackground(file)
	// The library takes a short answer for the end of the file, but only an empty one proves that.
	for len(buf) > 0 {
		n, err := file.ReadAt(buf, offset)
		if !errors.Is(err, io.EOF) {
			return err
		}
		if n == 0 {
			return errShort
		}
		buf = buf[n:]
		offset += int64(n)
	}
	return nil
}

// Size implements backend.Backend.
func (c *Client) Size(ctx context.Context, h backend.Handle) (int64, error) {
	return c.sizeOf(ctx, c.pathOf(h.Path()))
}

func (c *Client) sizeOf(ctx context.Context, name string) (int64, error) {
	var size int64
	err := c.inVault(ctx, name, func(s *session) error {
		info, err := s.Stat(name)
		if err != nil {
			return err
		}
		size = info.Size()
		return nil
	})
	if err != nil {
		return 0, err
	}
	return size, nil
}

// List implements backend.Backend.
func (c *Client) List(ctx context.Context, kind backend.Kind, visit func(backend.Info) error) error {
	entries, err := c.entriesOf(ctx, kind)
	if err != nil {
		return err
	}
	for _, e := range entries {
		h := backend.Handle{Kind: kind, Name: e.Name()}
		if kind == backend.Config {
			h.Name = ""
		}
		if !e.Mode().IsRegular() || h.Path() != e.path || backend.IsTemporary(h.Name) {
			continue
		}
		if err := visit(backend.Info{Name: h.Name, Size: e.Size()}); err != nil {
			return err
		}
	}
	return nil
}

type entry struct {
	fs.FileInfo
	path string // in the vault
}

// entriesOf reads the directories that hold a kind of file.
func (c *Client) entriesOf(ctx context.Context, kind backend.Kind) ([]entry, error) {
	if kind == backend.Config {
		return c.readDirectory(ctx, ".")
	}
	top, err := c.readDirectory(ctx, string(kind))
	if err != nil || kind != backend.Pack {
		return top, err
	}
	// Synology adds directories such as @eaDir, which the account may be unable to read.
	top = slices.DeleteFunc(top, func(e entry) bool { return e.Mode().IsRegular() || len(e.Name()) != len("ff") })
	below := make([][]entry, len(top))
	reading, ctx := errgroup.WithContext(ctx)
	reading.SetLimit(parallelListings)
	for i, dir := range top {
		reading.Go(func() (err error) {
			below[i], err = c.readDirectory(ctx, dir.path)
			return err
		})
	}
	if err := reading.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(below...), nil
}

// readDirectory takes a missing directory for an empty one, since copying tools drop those.
func (c *Client) readDirectory(ctx context.Context, dir string) ([]entry, error) {
	var infos []fs.FileInfo
	err := c.inVault(ctx, c.pathOf(dir), func(s *session) (err error) {
		infos, err = s.ReadDirContext(ctx, c.pathOf(dir))
		if len(infos) > 0 && errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("the listing of %s broke off", dir)
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	entries := make([]entry, len(infos))
	for i, info := range infos {
		entries[i] = entry{info, path.Join(dir, info.Name())}
	}
	return entries, nil
}

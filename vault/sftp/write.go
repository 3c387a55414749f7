package sftp

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/pkg/sftp"

	"btrmesh/internal/throttle"
	"btrmesh/vault/backend"
)

// slowLimit is the bandwidth limit in bytes per second up to which the library's full packets of 32 KiB would be bursts.
const slowLimit = 64 << 10

var directories = []backend.Kind{backend.Lock, backend.Snapshot, backend.Index, backend.Pack, backend.Key}

// Prepare creates the directory, but not its parent, and the subdirectories of a repository.
func (c *Client) Prepare(ctx context.Context) error {
	at := c.config.Location
	return c.do(ctx, at.Path, func(s *session) error {
		err := s.makeDirectory(at.Path)
		if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w: %s has no directory %s", ErrNoVault, at.Host, path.Dir(at.Path))
		}
		if err != nil {
			return s.explainWrite(path.Dir(at.Path), err)
		}
		for _, kind := range directories {
			if err := s.makeDirectory(c.pathOf(string(kind))); err != nil {
				return s.explainWrite(at.Path, err)
			}
		}
		return s.durably([]string{at.Path, path.Dir(at.Path)}, func() error { return nil })
	})
}

// makeDirectory accepts an existing directory, for which the protocol has no status.
func (s *session) makeDirectory(name string) error {
	err := s.Mkdir(name)
	if err == nil {
		return nil
	}
	if info, statErr := s.Stat(name); statErr == nil && info.IsDir() {
		return nil
	}
	return err
}

// Save implements backend.Backend.
func (c *Client) Save(ctx context.Context, h backend.Handle, content []byte) error {
	private := bytes.Clone(content)
	name := c.pathOf(h.Path())
	var temp string
	return c.inVault(ctx, name, func(s *session) error {
		if temp != "" {
			_ = s.Remove(temp) // of an attempt whose connection was lost; Sweep deletes it otherwise
		}
		temp = backend.TemporaryName(name)
		file, err := c.create(s, h.Kind, temp)
		if err != nil {
			return s.explainWrite(c.config.Location.Path, err)
		}
		err = s.durably(c.directoriesToSync(h), func() error {
			if err := cmp.Or(s.upload(ctx, file, bytes.NewReader(private)), ctx.Err()); err != nil {
				_ = file.Close() // it is deleted next
				return err
			}
			return s.publish(file, name, private)
		})
		if err != nil {
			err = s.explainWrite(c.config.Location.Path, err)
			_ = s.Remove(temp) // Sweep deletes it otherwise
		}
		return err
	})
}

// create opens a new file, and makes the directories that it needs.
func (c *Client) create(s *session, kind backend.Kind, name string) (*sftp.File, error) {
	const flags = os.O_WRONLY | os.O_CREATE | os.O_EXCL | os.O_TRUNC
	var awaitMkdir func() error
	if kind == backend.Pack { // its directory is often new, and asking now saves a round trip
		awaitMkdir = s.start(func() error { return s.Mkdir(path.Dir(name)) })
	}
	file, err := s.OpenFile(name, flags)
	if !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}
	if kind == backend.Pack && awaitMkdir() == nil {
		return s.OpenFile(name, flags)
	}
	if err := c.checkPresent(s); err != nil {
		return nil, err
	}
	if err := s.durably([]string{c.config.Location.Path}, func() error { return s.MkdirAll(path.Dir(name)) }); err != nil {
		return nil, err
	}
	return s.OpenFile(name, flags)
}

// upload appends content to a file within the limits of ctx, and flushes it if the server can.
func (s *session) upload(ctx context.Context, file *sftp.File, content io.Reader) (err error) {
	body := throttle.Upload(ctx, content)
	if limit := throttle.Of(ctx).Lowest(); limit > 0 && limit <= slowLimit {
		_, err = io.Copy(struct{ io.Writer }{file}, body) // one request for each piece
	} else {
		_, err = file.ReadFromWithConcurrency(body, 0)
	}
	if err != nil || !s.has(fsyncExtension) {
		return err
	}
	return file.Sync()
}

// publish closes an uploaded file and renames it. A flushed file is complete, so both requests can share a round trip.
// Windows refuses to rename a file that is still open.
func (s *session) publish(file *sftp.File, name string, content []byte) error {
	awaitClose := s.start(file.Close)
	mayRenameEarly := s.has(fsyncExtension) && s.has(renameExtension)
	if mayRenameEarly && s.PosixRename(file.Name(), name) == nil {
		return awaitClose()
	}
	if err := awaitClose(); err != nil {
		return err
	}
	return s.replace(file.Name(), name, content)
}

// replace renames temp, which has content. The protocol's own rename refuses an existing name. Without the extension,
// a damaged file is therefore deleted first, and an intact one is kept.
func (s *session) replace(temp, name string, content []byte) error {
	if s.has(renameExtension) {
		return s.PosixRename(temp, name)
	}
	renameErr := s.Rename(temp, name)
	if renameErr == nil {
		return nil
	}
	info, err := s.Stat(name)
	if err != nil {
		return renameErr
	}
	if info.Size() == int64(len(content)) {
		stored := make([]byte, len(content))
		if err := s.read(name, 0, stored); err != nil {
			return err
		}
		if bytes.Equal(stored, content) {
			return s.Remove(temp)
		}
	}
	if err := s.Remove(name); err != nil {
		return err
	}
	return s.Rename(temp, name)
}

// directoriesToSync returns the directories on which the name of a file depends.
func (c *Client) directoriesToSync(h backend.Handle) []string {
	dir := path.Dir(c.pathOf(h.Path()))
	switch h.Kind {
	case backend.Lock: // a session notices the loss of its lock, and removes one that has come back
		return nil
	case backend.Pack: // its directory may be new
		return []string{dir, path.Dir(dir)}
	default:
		return []string{dir}
	}
}

// durably calls change, and then flushes directories, which it has opened meanwhile.
func (s *session) durably(dirs []string, change func() error) error {
	if !s.has(fsyncExtension) {
		return change()
	}
	changed := make(chan struct{})
	var flushes []func() error
	for _, dir := range dirs {
		flushes = append(flushes, s.start(func() error { return s.syncDirectory(dir, changed) }))
	}
	err := recovering(change)
	close(changed)
	for _, wait := range flushes {
		err = cmp.Or(err, wait())
	}
	return err
}

func (s *session) syncDirectory(name string, after <-chan struct{}) error {
	dir, err := s.Open(name)
	if err == nil {
		defer s.closeInBackground(dir)
		<-after
		err = dir.Sync()
	}
	if isRefusal(err) || errors.Is(err, fs.ErrPermission) {
		return nil // not every server and file system can open or sync a directory
	}
	return err
}

// Remove implements backend.Backend.
func (c *Client) Remove(ctx context.Context, h backend.Handle) error {
	return c.remove(ctx, h.Path(), c.directoriesToSync(h))
}

func (c *Client) remove(ctx context.Context, name string, dirsToSync []string) error {
	name = c.pathOf(name)
	err := c.inVault(ctx, name, func(s *session) error {
		return s.explainWrite(c.config.Location.Path, s.durably(dirsToSync, func() error { return s.Remove(name) }))
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Sweep implements backend.Disk.
func (c *Client) Sweep(ctx context.Context) error {
	for _, kind := range append([]backend.Kind{backend.Config}, directories...) {
		entries, err := c.entriesOf(ctx, kind)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if !e.Mode().IsRegular() || !backend.IsTemporary(e.Name()) {
				continue
			}
			if err := c.remove(ctx, e.path, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

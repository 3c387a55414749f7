package repo

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"btrmesh/vault/format"
)

// The subdirectories of the cache.
const (
	segmentDir  = "index-v1"
	treeDir     = "trees"     // packs of trees; the parts that were never read are holes
	snapshotDir = "snapshots" // snapshot files as stored
	tempDir     = "tmp"
)

const (
	cacheDirMode  = 0o700
	cacheFileMode = 0o600
	maxStateSize  = 16 << 20
)

var errNoCache = errors.New("no cache directory")

// cache is the local directory of one repository. Readers verify whatever they take from it and fall back on the
// storage, so a failed write only costs requests, and most methods report no error. The zero value keeps nothing.
type cache struct {
	dir string
}

func (c cache) path(name string) string { return filepath.Join(c.dir, name) }

func cacheName(dir string, id format.ID) string { return path.Join(dir, id.String()) }

// open opens a file. If flag creates the file, open also creates its directory.
func (c cache) open(name string, flag int) (*os.File, error) {
	if c.dir == "" {
		return nil, errNoCache
	}
	file, err := os.OpenFile(c.path(name), flag, cacheFileMode)
	if !errors.Is(err, fs.ErrNotExist) || flag&os.O_CREATE == 0 {
		return file, err
	}
	if err := os.MkdirAll(filepath.Dir(c.path(name)), cacheDirMode); err != nil {
		return nil, err
	}
	return os.OpenFile(c.path(name), flag, cacheFileMode)
}

// read returns a file of at most limit bytes, or nil.
func (c cache) read(name string, limit int64) []byte {
	if c.dir == "" {
		return nil
	}
	info, err := os.Stat(c.path(name))
	if err != nil || info.Size() > limit {
		return nil
	}
	content := make([]byte, info.Size())
	if !c.readAt(name, 0, content) {
		return nil
	}
	return content
}

func (c cache) readAt(name string, offset int64, buf []byte) bool {
	file, err := c.open(name, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // read-only descriptor
	_, err = file.ReadAt(buf, offset)
	return err == nil
}

func (c cache) write(name string, content []byte) {
	c.remove(name)
	c.writeAt(name, 0, content)
}

func (c cache) writeAt(name string, offset int64, content []byte) {
	file, err := c.open(name, os.O_WRONLY|os.O_CREATE)
	if err != nil {
		return
	}
	_, err = file.WriteAt(content, offset)
	if errors.Join(err, file.Close()) != nil {
		c.remove(name)
	}
}

// replace writes a file atomically and durably. If that fails it removes the file, which would be out of date.
func (c cache) replace(name string, content []byte) {
	temp := path.Join(tempDir, name)
	file, err := c.open(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err == nil {
		_, err = file.Write(content)
		err = errors.Join(err, file.Sync(), file.Close())
	}
	if err != nil || os.Rename(c.path(temp), c.path(name)) != nil {
		c.remove(name)
	}
	if dir, err := c.open(".", os.O_RDONLY); err == nil {
		_ = dir.Sync()
		_ = dir.Close()
	}
}

func (c cache) remove(name string) {
	if c.dir != "" {
		_ = os.Remove(c.path(name))
	}
}

func (c cache) names(dir string) []string {
	file, err := c.open(dir, os.O_RDONLY)
	if err != nil {
		return nil
	}
	defer file.Close() //nolint:errcheck // read-only descriptor
	names, _ := file.Readdirnames(0)
	return names
}

// retain removes the files of dir that the storage no longer has.
func (c cache) retain(dir string, stored func(format.ID) bool) {
	for _, name := range c.names(dir) {
		if id, err := format.ParseID(name); err != nil || !stored(id) {
			c.remove(path.Join(dir, name))
		}
	}
}

// readState returns a value that writeState stored, or the zero value.
func readState[T healthState | lockLedger](c cache, key *format.Key, name string) T {
	var state, zero T
	plaintext, err := key.Open(c.read(name, maxStateSize))
	if err != nil || json.Unmarshal(plaintext, &state) != nil {
		return zero
	}
	return state
}

func writeState[T healthState | lockLedger](c cache, key *format.Key, name string, state T) {
	plaintext, err := json.Marshal(state)
	if err != nil {
		c.remove(name)
		return
	}
	c.replace(name, key.Seal(nil, plaintext))
}

package filetree

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// MinKeptSize is the size of the smallest file that is kept. Continuing a file costs a request, the data
	// that is already under way, and a checksum on both sides.
	MinKeptSize = 32 << 20
	// keptLifetime is how long other restores to the same directory leave kept files alone.
	keptLifetime = 7 * 24 * time.Hour
	keptPrefix   = stagingPrefix + "kept-1-" // the number is the version of the layout
)

// Kept is a private directory at a destination in which the large files of a restore outlive an interruption.
// Each is named after a hash of its path and metadata, and is written in order, so that its size says how
// much has arrived. Nothing in it is trusted: see [Writer.Reused].
type Kept struct {
	// Err says why files cannot be kept. The restore works without.
	Err error

	at          node
	locked      *staging // nil until it is needed
	interrupted func() error
}

// NewKept returns the kept files of a destination, which must stay open. It creates nothing yet. The caller
// must call Remove or Close. A long operation ends when interrupted returns an error.
func NewKept(dest *Destination, interrupted func() error) *Kept {
	sum := sha256.Sum256([]byte(dest.node.name))
	return &Kept{at: node{dest.node.dir, keptPrefix + hex.EncodeToString(sum[:8])}, interrupted: interrupted}
}

// Name returns the name of the directory.
func (k *Kept) Name() string { return k.at.name }

// accepts reports whether a file can be kept. k may be nil.
func (k *Kept) accepts(e Entry) bool {
	if k == nil || !e.hasData() || e.Size < MinKeptSize {
		return false
	}
	if k.locked == nil && k.Err == nil {
		k.Err = k.create()
	}
	return k.locked != nil
}

func (k *Kept) create() (err error) {
	if err := unix.Mkdirat(fd(k.at.dir), k.at.name, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("create %s: %w", k.at.name, err)
	}
	k.locked, err = lockStaging(k.at)
	return err
}

// open returns the kept file for an entry, and the number of bytes that it already has.
func (k *Kept) open(scope string, e Entry) (file *os.File, at node, have int64, err error) {
	m := e.Metadata
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d %d %d %d %d %d",
		scope, e.Path, m.Mode, m.UID, m.GID, m.Size, m.Modified.Sec, m.Modified.Nsec, m.XattrSum))
	at = node{k.locked.dir, hex.EncodeToString(sum[:])}
	st, err := at.stat()
	isOnlyName := st.Mode&unix.S_IFMT == unix.S_IFREG && st.Nlink == 1
	switch {
	case err == nil && isOnlyName && st.Size == e.Size:
		have = e.Size
	case err == nil && isOnlyName && st.Size < e.Size:
		have = st.Size - st.Size%chunkSize
	case err == nil:
		err = unix.Unlinkat(fd(at.dir), at.name, 0)
	case errors.Is(err, fs.ErrNotExist):
		err = nil
	}
	if err != nil {
		return nil, node{}, 0, fmt.Errorf("continue %s: %w", e.Path, err)
	}
	file, err = openBeneath(at.dir, at.name, unix.O_CREAT|unix.O_RDWR)
	if err != nil {
		return nil, node{}, 0, err
	}
	if err := file.Truncate(have); err != nil {
		release(file)
		return nil, node{}, 0, err
	}
	return file, at, have, nil
}

// digest hashes a complete file.
func (k *Kept) digest(file *os.File) (sum [sha256.Size]byte, err error) {
	hash := sha256.New()
	buffer := make([]byte, chunkSize)
	for offset := int64(0); ; {
		if err := k.interrupted(); err != nil {
			return sum, err
		}
		n, err := file.ReadAt(buffer, offset)
		hash.Write(buffer[:n])
		offset += int64(n)
		if errors.Is(err, io.EOF) {
			return [sha256.Size]byte(hash.Sum(nil)), nil
		}
		if err != nil {
			return sum, err
		}
	}
}

// files returns the kept files. It ignores other names, in case someone has moved another directory here.
func (k *Kept) files() (map[string]unix.Stat_t, error) {
	entries, err := os.ReadDir(procPath(k.locked.dir))
	if err != nil {
		return nil, err
	}
	files := map[string]unix.Stat_t{}
	for _, entry := range entries {
		if sum, err := hex.DecodeString(entry.Name()); err != nil || len(sum) != sha256.Size {
			continue
		}
		files[entry.Name()], err = node{k.locked.dir, entry.Name()}.stat()
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// Close leaves the files for the next restore, and returns their total size. It removes the directory if they
// are of no use.
func (k *Kept) Close() (size int64, err error) {
	if k.locked == nil {
		return 0, nil
	}
	files, err := k.files()
	for _, st := range files {
		size += st.Size
	}
	if err == nil && size < chunkSize {
		return 0, k.Remove()
	}
	k.unlock()
	return size, err
}

func (k *Kept) unlock() {
	k.locked.unlock()
	k.locked = nil
}

// lockExisting reports whether the directory exists and no other restore uses it.
func (k *Kept) lockExisting() bool {
	if k.locked == nil {
		k.locked, _ = lockStaging(k.at) // any failure means that it is not ours
	}
	return k.locked != nil
}

// Remove deletes the kept files, including those of an earlier restore. It must precede [Writer.Commit] at
// the same destination, so that no live file has a name here. k can be used again.
func (k *Kept) Remove() error {
	if !k.lockExisting() {
		return nil
	}
	defer k.unlock()
	files, err := k.files()
	if err != nil {
		return err
	}
	for name := range files {
		if err := unix.Unlinkat(fd(k.locked.dir), name, 0); err != nil {
			return fmt.Errorf("remove %s: %w", k.at.name, err)
		}
	}
	if err := unix.Unlinkat(fd(k.at.dir), k.at.name, unix.AT_REMOVEDIR); err != nil {
		return fmt.Errorf("remove %s: %w", k.at.name, err)
	}
	return nil
}

// expireKept removes a directory of kept files that nothing has changed for keptLifetime.
func expireKept(at node, now time.Time) error {
	k := &Kept{at: at}
	if !k.lockExisting() {
		return nil
	}
	files, err := k.files()
	isRecent := func(st unix.Stat_t) bool { return now.Sub(Time(st.Ctim).UTC()) < keptLifetime }
	if err != nil || slices.ContainsFunc(slices.Collect(maps.Values(files)), isRecent) {
		k.unlock()
		return err
	}
	return k.Remove()
}

// ReusedFile is a file of which an earlier restore wrote the beginning.
type ReusedFile struct {
	Path   string
	Digest [sha256.Size]byte // of all its content
}

// KeepIn makes w write large files through k, and continue those that it finds there. Writers that share k
// need different scopes.
func (w *Writer) KeepIn(k *Kept, scope string) {
	w.kept = k
	w.scope = scope
}

// Have returns the number of bytes that w already has of the last entry. The sender can skip them.
func (w *Writer) Have() int64 { return w.have }

// Reused returns the finished files that were continued. The caller must compare them with the snapshot
// before Commit.
func (w *Writer) Reused() []ReusedFile { return w.reused }

func (w *Writer) createKept(n node, e Entry) error {
	file, at, have, err := w.kept.open(w.scope, e)
	if err != nil {
		return err
	}
	w.have = have
	w.Bytes += have
	w.ResumedBytes += have
	return w.begin(openEntry{Entry: e, file: file, node: n, kept: at, isReused: have > 0})
}

// stageKept gives a complete kept file its name in the staged tree.
func (w *Writer) stageKept(last openEntry) (node, error) {
	if last.isReused {
		sum, err := w.kept.digest(last.file)
		if err != nil {
			return node{}, fmt.Errorf("read %s: %w", last.Path, err)
		}
		w.reused = append(w.reused, ReusedFile{last.Path, sum})
	}
	if last.node.dir == nil { // it is the root
		if err := w.openStaging(); err != nil {
			return node{}, err
		}
		last.node = w.staging.content()
	}
	n, err := w.place(last.node, last.Entry, func(n node) error {
		err := unix.Linkat(fd(last.kept.dir), last.kept.name, fd(n.dir), n.name, 0)
		if w.fidelity.tolerates(err) {
			return rename(last.kept, n, false)
		}
		return err
	})
	if err != nil {
		return node{}, fmt.Errorf("create %s: %w", last.Path, err)
	}
	return n, nil
}

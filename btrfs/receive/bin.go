package receive

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/internal/machine/rockstor"
)

// The bins of a replica are writable subvolumes, with names that Rockstor ignores:
//
//	deleted/<source>/<share>/btrmesh-v1-deleted-<day>-<random>../<batch>/<path in the share>
const (
	binsName       = "deleted"
	binLabel       = "deleted-"
	partialBatch   = ".partial"
	bytesAttribute = "user.btrmesh.bytes" // of a bin, in decimal
	// insertedAttribute has Bin.InsertedBytes in the same form.
	insertedAttribute = "user.btrmesh.inserted"
)

// Bin holds files that a share has lost. Each of its directories is a batch, with the files that one snapshot was the last to have.
type Bin struct {
	Day   time.Time  // midnight UTC; none of its files was deleted after that day
	ID    uint64     // of its subvolume; 0 in a vault
	UUID  btrfs.UUID // like Received.UUID
	Bytes int64      // of its files; 0 in a vault

	// InsertedBytes are those of Bytes that came from another holder. They share no data with the snapshots.
	InsertedBytes int64

	name string
}

// End returns the time by which all files in b had been deleted.
func (b Bin) End() time.Time { return b.Day.AddDate(0, 0, 1) }

// Batch describes the files that one snapshot has and the next one lacks.
type Batch struct {
	Last, Next Received
	Name       string    // of its directory
	Into       Bin       // zero for a new one
	Day        time.Time // that the bin has afterwards
}

// binsPath returns the directory of a replica's bins, which is the same on every system.
func binsPath(replica Replica) []string {
	return []string{binsName, replica.place.source, rockstor.EscapeDir(escape(replica.Share))}
}

// Bins lists the bins of a replica, oldest first.
func (t *Target) Bins(_ context.Context, replica Replica) ([]Bin, error) {
	dir, err := t.pool.FindDir(binsPath(replica)...)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer release(dir)
	names, err := subdirs(dir)
	if err != nil {
		return nil, err
	}
	var bins []Bin
	for _, name := range names {
		bin, isBin, err := readBin(dir, name)
		if err != nil {
			return nil, fmt.Errorf("list the deleted files of %s: %w", replica.Share, err)
		}
		if isBin {
			bins = append(bins, bin)
		}
	}
	slices.SortStableFunc(bins, func(a, b Bin) int { return a.Day.Compare(b.Day) })
	return bins, nil
}

func readBin(dir *os.File, name string) (_ Bin, isBin bool, _ error) {
	label, _ := rockstor.Label(name)
	rest, hasLabel := strings.CutPrefix(label, binLabel)
	day, notADay := time.Parse(time.DateOnly, rest[:min(len(rest), len(time.DateOnly))])
	if !hasLabel || notADay != nil {
		return Bin{}, false, nil // another program has made it
	}
	root, err := openDir(dir, name)
	if isAbsent(err) { // it has just expired
		return Bin{}, false, nil
	}
	if err != nil {
		return Bin{}, false, err
	}
	defer release(root)
	info, err := btrfs.Info(root)
	if errors.Is(err, btrfs.ErrNotSubvolume) { // the placeholder in a snapshot of the whole pool
		return Bin{}, false, nil
	}
	bin := Bin{Day: day, ID: info.ID, UUID: info.UUID, name: name}
	bin.Bytes = binBytes(root, bytesAttribute)
	bin.InsertedBytes = binBytes(root, insertedAttribute)
	return bin, err == nil, err
}

// binBytes returns 0 for a missing attribute, as in a bin whose first batch is unfinished.
func binBytes(bin *os.File, attribute string) int64 {
	var text [20]byte
	n, _ := unix.Fgetxattr(int(bin.Fd()), attribute, text[:])
	bytes, _ := strconv.ParseInt(string(text[:max(n, 0)]), 10, 64)
	return bytes
}

// SaveDeleted adds a batch to a bin, unless it is empty or the bin has it. A batch appears whole, and no later deletion of
// a snapshot becomes durable without it.
func (t *Target) SaveDeleted(ctx context.Context, replica Replica, batch Batch) error {
	key := strings.Join(binsPath(replica), "/")
	if !t.claim(key) {
		return errors.New("another run is saving deleted files of the replica")
	}
	defer t.unclaim(key)
	last, err := t.pool.OpenUUID(batch.Last.UUID)
	if err != nil {
		return err
	}
	defer release(last)
	next, err := t.pool.OpenUUID(batch.Next.UUID)
	if err != nil {
		return err
	}
	defer release(next)
	lastTree, err := filetree.New(last, batch.Last.Stubs)
	if err != nil {
		return err
	}
	nextTree, err := filetree.New(next, batch.Next.Stubs)
	if err != nil {
		return err
	}
	var bin, partial *os.File
	defer func() { _, _ = bin.Close(), partial.Close() }() // directories, or nil
	bytes, err := lastTree.CloneDeleted(ctx, nextTree, func() (_ *os.File, err error) {
		if bin, err = t.openBin(replica, batch); err != nil {
			return nil, err
		}
		if err := t.discard(bin, partialBatch); err != nil {
			return nil, err
		}
		if err := unix.Mkdirat(int(bin.Fd()), partialBatch, 0o700); err != nil {
			return nil, fmt.Errorf("create a batch: %w", err)
		}
		partial, err = openDir(bin, partialBatch)
		return partial, err
	})
	if err != nil || partial == nil {
		return err
	}
	err = unix.Renameat2(int(bin.Fd()), partialBatch, int(bin.Fd()), batch.Name, unix.RENAME_NOREPLACE)
	if errors.Is(err, unix.EEXIST) { // the deletion of its snapshot was interrupted
		return t.discard(bin, partialBatch)
	}
	if err != nil {
		return fmt.Errorf("finish a batch: %w", err)
	}
	return unix.Fsetxattr(int(bin.Fd()), bytesAttribute, strconv.AppendInt(nil, binBytes(bin, bytesAttribute)+bytes, 10), 0)
}

// openBin opens the bin for a batch, which it creates or renames as needed.
func (t *Target) openBin(replica Replica, batch Batch) (*os.File, error) {
	dir, err := t.pool.Dir(binsPath(replica)...)
	if err != nil {
		return nil, err
	}
	defer release(dir)
	name := rockstor.PrivateName(binLabel + batch.Day.Format(time.DateOnly) + "-" + rand.Text())
	switch {
	case batch.Into.UUID.IsZero():
		err = btrfs.CreateSubvolume(dir, name)
	case batch.Into.Day.Equal(batch.Day):
		name = batch.Into.name
	default:
		err = unix.Renameat(int(dir.Fd()), batch.Into.name, int(dir.Fd()), name)
	}
	if err != nil {
		return nil, fmt.Errorf("prepare the bin: %w", err)
	}
	return openDir(dir, name)
}

// DeleteBin removes a bin of a replica. A missing one is not an error.
func (t *Target) DeleteBin(_ context.Context, replica Replica, bin Bin) error {
	dir, err := t.pool.FindDir(binsPath(replica)...)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer release(dir)
	return t.discard(dir, bin.name)
}

package inplace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// A conversion replaces a folder with a subvolume, while programs may use it:
//
//  1. Fill a new subvolume from a snapshot, catch up from a second one, and compare the two (convert_copy.go).
//  2. Exchange the subvolume with the folder, which ends up in a hidden directory, the aside.
//  3. Move the folder's files into new directories and remove the old ones. A program that holds one of those can then
//     reach only the files that it has open (convert_evacuate.go).
//  4. Apply what has changed since the second snapshot to the subvolume (convert_merge.go).
//  5. Delete each old file under a lease, once a merged snapshot has its content. Repeat from 4 for the others.
//
// The disk shows how far a conversion has got. Before step 2 it is undone, and afterwards it is completed.

// ConvertStep is a part of a conversion.
type ConvertStep string

// The steps, in order. The last two may repeat.
const (
	ConvertCopy     ConvertStep = "copy"
	ConvertCompare  ConvertStep = "compare"
	ConvertSwap     ConvertStep = "swap"
	ConvertEvacuate ConvertStep = "evacuate"
	ConvertMerge    ConvertStep = "merge"
	ConvertRemove   ConvertStep = "remove"
)

// Conversion is the plan or the result of turning a folder into a subvolume.
type Conversion struct {
	Files, Bytes int64 // of the regular files

	Late      int64    // entries that programs changed during the conversion, and that were carried over
	Conflicts []string // relative paths of late versions, which were put beside a newer file
}

// UnfinishedError reports that a subvolume has replaced its folder, but may lack late writes to it. They are kept
// until [Pool.SettleConversion] succeeds.
type UnfinishedError struct{ Err error }

// Error implements error.
func (e *UnfinishedError) Error() string { return "the conversion is unfinished: " + e.Err.Error() }

// Unwrap returns the cause.
func (e *UnfinishedError) Unwrap() error { return e.Err }

// PlanConversion returns the size of a folder, or the reason why [Pool.Convert] would refuse it: an
// [*UnconvertibleError] or an [*InUseError]. It changes nothing.
func (p *Pool) PlanConversion(ctx context.Context, folder Folder) (_ Conversion, err error) {
	defer sys.WrapError("check folder", folder.Name, &err)
	root, err := btrfs.OpenByID(p.Root(), folder.at.Tree)
	if err != nil {
		return Conversion{}, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	outer := fstree.Tree{Root: root, ID: folder.at.Tree}
	if err := btrfs.SyncFS(root); err != nil { // the tree search does not see delayed entries
		return Conversion{}, err
	}
	if err := p.checkSurroundings(outer, folder.at.Path); err != nil {
		return Conversion{}, err
	}
	found, err := surveyFolder(ctx, outer, folder.at.Path, time.Now())
	if err != nil {
		return Conversion{}, err
	}
	return found.Conversion, checkIdle(ctx, outer, folder.Name, folder.at.Path)
}

// Convert replaces a folder with a subvolume that has the same files, owners, times, attributes, hard links, holes and
// flags, and shares their data. A write that succeeds meanwhile is carried over. Afterwards, writes through a directory
// of the old folder fail. report receives each step as it begins.
//
// After an [*UnfinishedError] the subvolume is in place. After any other error the folder is unchanged. Calls of Convert
// and [Pool.SettleConversion] on one file system must not overlap.
func (p *Pool) Convert(ctx context.Context, folder Folder, report func(ConvertStep)) (_ Conversion, err error) {
	if _, err := p.PlanConversion(ctx, folder); err != nil {
		return Conversion{}, err
	}
	defer sys.WrapError("convert", folder.Name, &err)
	c, err := p.newConverter(folder, report)
	if err != nil {
		return Conversion{}, err
	}
	defer c.close()
	if err := c.replaceFolder(ctx); err != nil {
		return Conversion{}, errors.Join(err, c.settle(ctx))
	}
	if err := c.settle(ctx); err != nil {
		return c.result, &UnfinishedError{err}
	}
	return c.result, nil
}

// SettleConversion completes an interrupted conversion whose subvolume is in place, and undoes any other. The result
// counts only late changes.
func (p *Pool) SettleConversion(ctx context.Context, pending PendingConversion, report func(ConvertStep)) (_ Conversion, err error) {
	defer sys.WrapError("settle conversion of", pending.Name, &err)
	c, err := p.openConverter(pending.id, pending.record, report)
	if err != nil {
		return Conversion{}, err
	}
	defer c.close()
	if err := c.settle(ctx); err != nil {
		return c.result, &UnfinishedError{err}
	}
	return c.result, nil
}

// converter holds the state of one conversion.
type converter struct {
	conversionRecord
	id        conversionID
	pool      *Pool
	work      *os.File
	outer     fstree.Tree // the subvolume that has the folder; zero if it has been deleted
	blockSize uint64
	report    func(ConvertStep)

	recent recentFiles
	result Conversion
}

func (p *Pool) newConverter(folder Folder, report func(ConvertStep)) (*converter, error) {
	record := conversionRecord{Version: conversionVersion, Name: folder.Name, OuterID: folder.at.Tree, Folder: []byte(folder.at.Path)}
	return p.openConverter(newConversionID(), record, report)
}

func (p *Pool) openConverter(id conversionID, record conversionRecord, report func(ConvertStep)) (*converter, error) {
	if err := p.Lock(); err != nil { // another daemon would take the conversion for an interrupted one
		return nil, err
	}
	blockSize, err := p.BlockSize()
	if err != nil {
		return nil, err
	}
	work, err := p.Dir(convertingName, string(id))
	if err != nil {
		return nil, err
	}
	c := &converter{conversionRecord: record, id: id, pool: p, work: work, blockSize: blockSize, report: report}
	if record.OuterID == 0 { // interrupted before it had a record
		return c, nil
	}
	switch root, err := btrfs.OpenByID(p.Root(), record.OuterID); {
	case err == nil:
		c.outer = fstree.Tree{Root: root, ID: record.OuterID}
	case !errors.Is(err, unix.ENOENT):
		return nil, errors.Join(err, work.Close())
	}
	return c, nil
}

func (c *converter) close() {
	c.recent.releaseAll()
	_ = c.work.Close()       // opened for reading
	_ = c.outer.Root.Close() // opened for reading, or nil
}

func (c *converter) folder() string { return string(c.Folder) }

// replaceFolder copies the folder and puts the copy in its place.
func (c *converter) replaceFolder(ctx context.Context) error {
	holder, err := c.createHolder()
	if err != nil {
		return err
	}
	defer holder.Close() //nolint:errcheck // opened for reading
	share, err := c.createShare(holder)
	if err != nil {
		return err
	}
	defer share.Root.Close() //nolint:errcheck // opened for reading
	if err := c.fill(ctx, share); err != nil {
		return err
	}
	c.report(ConvertSwap)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return c.swap(holder)
}

// swap exchanges the folder and the new subvolume. The kernel does that only within one subvolume.
func (c *converter) swap(holder *os.File) error {
	if err := c.pool.checkSurroundings(c.outer, c.folder()); err != nil {
		return err
	}
	if err := c.declare(); err != nil {
		return err
	}
	parent, err := btrfs.OpenBeneath(c.outer.Root, path.Dir(c.folder()), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer parent.Close() //nolint:errcheck // opened for reading
	aside, err := sys.MakeDir(c.outer.Root, c.id.aside())
	if err != nil {
		return fmt.Errorf("create %s: %w", c.id.aside(), err)
	}
	defer aside.Close() //nolint:errcheck // opened for reading
	entry := c.id.subvolume(labelShare)
	if err := moveEntry(holder, entry, aside, entry); err != nil {
		return os.NewSyscallError("rename", err)
	}
	err = unix.Renameat2(int(aside.Fd()), entry, int(parent.Fd()), path.Base(c.folder()), unix.RENAME_EXCHANGE)
	return os.NewSyscallError("exchange", err)
}

func moveEntry(from *os.File, name string, to *os.File, newName string) error {
	return unix.Renameat2(int(from.Fd()), name, int(to.Fd()), newName, unix.RENAME_NOREPLACE)
}

// settle completes or undoes the conversion, and deletes all that is temporary.
func (c *converter) settle(ctx context.Context) error {
	if err := c.clearAside(ctx); err != nil {
		return err
	}
	return c.deleteWork()
}

func (c *converter) clearAside(ctx context.Context) error {
	if c.outer.Root == nil {
		return nil
	}
	aside, err := sys.Subdir(c.outer.Root, c.id.aside())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer aside.Close() //nolint:errcheck // opened for reading
	entry, err := btrfs.InfoBeneath(aside, c.id.subvolume(labelShare))
	if isUnswapped := err == nil && entry.ID == c.ShareID; isUnswapped {
		err = c.pool.DeleteByID(c.ShareID)
	} else {
		err = c.retireFolder(ctx, aside)
	}
	if err != nil {
		return err
	}
	return removePlainDir(c.outer.Root, c.id.aside())
}

// retireFolder carries late changes from the old folder over to the subvolume, and deletes the folder.
func (c *converter) retireFolder(ctx context.Context, aside *os.File) error {
	const rounds = 3
	c.report(ConvertEvacuate)
	if err := c.evacuate(ctx, aside); err != nil {
		return err
	}
	if _, err := statEntry(aside, evacuatedName); errors.Is(err, unix.ENOENT) {
		return nil
	}
	c.Swapped = true
	if err := c.declare(); err != nil {
		return err
	}
	if err := c.recent.awaitWriters(ctx, c.outer); err != nil {
		return err
	}
	for range rounds {
		c.report(ConvertMerge)
		err := c.merge(ctx)
		c.recent.releaseAll()
		if err != nil {
			return err
		}
		c.report(ConvertRemove)
		if err := c.removeMerged(ctx, aside); !errors.Is(err, unix.ENOTEMPTY) {
			return err
		}
		if err := checkIdle(ctx, c.outer, c.Name, path.Join(c.id.aside(), evacuatedName)); err != nil {
			return err
		}
	}
	return errStillWritten
}

var errStillWritten = errors.New("a program keeps writing to the former folder")

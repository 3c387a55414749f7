package receive

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/decompress"
	"btrmesh/btrfs/sendstream"
)

// applier applies the commands of one stream to one writable subvolume.
//
// It saves system calls in four ways. A command that creates an entry under a temporary name
// is held until the next command, which usually renames it. A new file stays open for its
// data. Attributes that are already correct are not set again. Directory times are set late.
// Everything else completes before apply returns, so the applier retains no stream data.
//
// An applier is not safe for concurrent use. Its resources are bounded: maxDirs open
// directories, two open files plus those queued for writeback, one held command, two data
// buffers, and the list of unverified compressed extents.
type applier struct {
	root    *os.File // subvolume root; the caller closes it
	dirs    *dirs
	sources sources
	target  openFile // the file most recently created or written

	writeback  writeback
	decoder    decompress.Decoder
	compressed compressed

	plain  bool                     // the kernel or file system does not support encoded writes
	charge func(bytes uint64) error // accounts for space that a command uses beyond its own length

	readClones bool   // see Options
	cloned     int64  // bytes read or copied for clones since the last checkpoint
	sector     uint64 // sector size of the file system; 0 until it is needed
	copyBuffer []byte // for copyRange; nil until it is needed

	held sendstream.Command // create command awaiting its rename; Type is 0 if there is none

	stubs uint64 // see Applied

	hasNotedFlags bool // see btrfs.NoteSavedFlags
}

// newApplier returns an applier that writes the stream identified by id to the subvolume root.
// Clones may also read from parent. An error from charge aborts the stream.
func newApplier(root, parent *os.File, id Identity, charge func(uint64) error) *applier {
	return &applier{root: root, charge: charge, dirs: newDirs(root), sources: sources{root: root, parent: parent, id: id}}
}

// apply applies the held command, if any, and then c. An invalid stream yields an
// [*sendstream.Error] for the offending command, which may be the held one. Any other error is
// a local failure.
func (a *applier) apply(c *sendstream.Command) error {
	if err := a.dirs.trim(); err != nil {
		return err
	}
	if a.renamesHeld(c) {
		return a.makeNamed(c)
	}
	if err := a.makeHeld(); err != nil {
		return err
	}
	if makesEntry(c.Type) {
		return commandError(c, a.make(c))
	}
	return commandError(c, a.dispatch(c))
}

func (a *applier) dispatch(c *sendstream.Command) error {
	switch c.Type { //nolint:exhaustive // apply handles the commands that create entries
	case sendstream.CmdSubvol, sendstream.CmdSnapshot:
		return ruleError(ruleFits, errors.New("a second subvolume"))
	case sendstream.CmdRename:
		return a.rename(c)
	case sendstream.CmdLink:
		return a.link(c)
	case sendstream.CmdUnlink:
		return a.remove(c, 0)
	case sendstream.CmdRmdir:
		return a.remove(c, unix.AT_REMOVEDIR)
	case sendstream.CmdSetXattr:
		return a.setXattr(c)
	case sendstream.CmdRemoveXattr:
		return a.removeXattr(c)
	case sendstream.CmdChmod:
		return a.chmod(c)
	case sendstream.CmdChown:
		return a.chown(c)
	case sendstream.CmdUtimes:
		return a.utimes(c)
	case sendstream.CmdFileattr:
		return nil // a replica saves the flags of chattr in btrfs.SavedFlagsXattr instead
	case sendstream.CmdWrite:
		return a.write(c)
	case sendstream.CmdEncodedWrite:
		return a.encodedWrite(c)
	case sendstream.CmdClone:
		return a.clone(c)
	case sendstream.CmdTruncate:
		return a.truncate(c)
	case sendstream.CmdFallocate:
		return a.fallocate(c)
	case sendstream.CmdUpdateExtent:
		return ruleError(ruleNoData, nil)
	case sendstream.CmdEnd:
		return nil
	}
	return ruleError(ruleFits, errors.New("unknown command"))
}

// drain completes all deferred work. The subvolume then reflects every command so far, but is
// not yet durable. More commands may follow.
func (a *applier) drain() error {
	if err := a.makeHeld(); err != nil {
		return err
	}
	a.writeback.wait()
	return a.dirs.flushTimes()
}

// close releases everything but the root.
func (a *applier) close() {
	a.dirs.close()
	a.sources.releaseFile()
	a.releaseFile()
	a.writeback.wait()
	a.decoder.Close()
}

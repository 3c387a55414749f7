package tree

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/sendstream"
)

const (
	streamVersion = 2
	maxWrite      = 192 << 10 // bytes of data in one command; with its path, it stays below the limit of a reader
	flushSize     = 256 << 10

	// scratchName is a name that no file has: it looks like a temporary name of the kernel for an impossible inode.
	scratchName = "o0-18446744073709551615-0"
)

var createCommands = map[uint32]sendstream.Type{
	syscall.S_IFREG: sendstream.CmdMkfile, syscall.S_IFDIR: sendstream.CmdMkdir, syscall.S_IFLNK: sendstream.CmdSymlink,
	syscall.S_IFBLK: sendstream.CmdMknod, syscall.S_IFCHR: sendstream.CmdMknod,
	syscall.S_IFIFO: sendstream.CmdMkfifo, syscall.S_IFSOCK: sendstream.CmdMksock,
}

// commandWriter turns nodes into the commands of a send stream.
type commandWriter struct {
	out      io.Writer
	encoder  *sendstream.Encoder
	metadata uint64 // commands so far, as sendstream.Position counts them
}

// emit writes commands that all act on one path.
func (w *commandWriter) emit(path string, commands ...sendstream.Command) error {
	var name []byte
	if path != "." {
		name = []byte(path)
	}
	for i := range commands {
		commands[i].Path = name
		if _, _, isData := commands[i].DataRange(); !isData {
			w.metadata++
		}
		if err := w.encoder.Append(&commands[i]); err != nil {
			return fmt.Errorf("restore %q: %w", path, err)
		}
	}
	if len(w.encoder.Bytes()) < flushSize {
		return nil
	}
	return w.flush()
}

func (w *commandWriter) flush() error {
	if len(w.encoder.Bytes()) == 0 {
		return nil
	}
	_, err := w.out.Write(w.encoder.Bytes())
	w.encoder.Reset()
	return err
}

// create makes an entry without data. Its inode number is left out, because one value would mark a placeholder.
func (w *commandWriter) create(path string, n *Node) error {
	create := sendstream.Command{Type: createCommands[n.fileType()], Mode: uint64(n.Mode), Rdev: n.Device, Target: []byte(n.Target)}
	if err := w.emit(path, create); err != nil {
		return err
	}
	for _, x := range n.Xattrs {
		if !precedesData(n, x) {
			continue
		}
		if err := w.setXattr(path, x); err != nil {
			return err
		}
	}
	return nil
}

// precedesData reports whether x is a property of btrfs, such as compression, that affects later writes to n.
func precedesData(n *Node, x filetree.Xattr) bool {
	return n.IsRegular() && strings.HasPrefix(x.Name, "btrfs.")
}

func (w *commandWriter) setXattr(path string, x filetree.Xattr) error {
	return w.emit(path, sendstream.Command{Type: sendstream.CmdSetXattr, Name: []byte(x.Name), Data: x.Value})
}

func (w *commandWriter) write(path string, offset int64, data []byte) error {
	for part := range slices.Chunk(data, maxWrite) {
		if err := w.emit(path, sendstream.Command{Type: sendstream.CmdWrite, FileOffset: uint64(offset), Data: part}); err != nil {
			return err
		}
		offset += int64(len(part))
	}
	return nil
}

// complete gives a new entry its size and attributes.
func (w *commandWriter) complete(path string, n *Node) error {
	if len(n.Holes) > 0 {
		if err := w.emit(path, sendstream.Command{Type: sendstream.CmdTruncate, Length: uint64(n.Size)}); err != nil {
			return err
		}
	}
	remaining := slices.DeleteFunc(slices.Clone(n.Xattrs), func(x filetree.Xattr) bool { return precedesData(n, x) })
	return w.setAttributes(path, n, remaining)
}

// update changes the attributes of an entry from those of old to those of now.
func (w *commandWriter) update(path string, old, now *Node) error {
	for _, x := range old.Xattrs {
		_, remains := slices.BinarySearchFunc(now.Xattrs, x, compareXattrs)
		if remains {
			continue
		}
		if err := w.emit(path, sendstream.Command{Type: sendstream.CmdRemoveXattr, Name: []byte(x.Name)}); err != nil {
			return err
		}
	}
	if old.Flags != 0 && now.Flags == 0 {
		if err := w.emit(path, sendstream.Command{Type: sendstream.CmdRemoveXattr, Name: []byte(btrfs.SavedFlagsXattr)}); err != nil {
			return err
		}
	}
	return w.setAttributes(path, now, now.Xattrs)
}

// setAttributes sets the owner first, because that clears capabilities, and the mode after the ACL, which changes it.
func (w *commandWriter) setAttributes(path string, n *Node, xattrs []filetree.Xattr) error {
	if err := w.emit(path, sendstream.Command{Type: sendstream.CmdChown, UID: uint64(n.UID), GID: uint64(n.GID)}); err != nil {
		return err
	}
	for _, x := range xattrs {
		if err := w.setXattr(path, x); err != nil {
			return err
		}
	}
	if n.Flags != 0 {
		if err := w.setXattr(path, filetree.Xattr{Name: btrfs.SavedFlagsXattr, Value: []byte(n.Flags.Letters())}); err != nil {
			return err
		}
	}
	if n.fileType() != syscall.S_IFLNK {
		if err := w.emit(path, sendstream.Command{Type: sendstream.CmdChmod, Mode: uint64(n.Mode &^ syscall.S_IFMT)}); err != nil {
			return err
		}
	}
	modified := streamTime(n.Modified)
	return w.emit(path, sendstream.Command{Type: sendstream.CmdUtimes, ATime: modified, MTime: modified, CTime: streamTime(n.Changed)})
}

func streamTime(t filetree.Time) sendstream.Time {
	return sendstream.Time{Sec: t.Sec, Nsec: uint32(t.Nsec)}
}

func (w *commandWriter) remove(path string, n *Node) error {
	switch {
	case n.IsStub:
		return w.removeStub(path)
	case n.IsDir():
		return w.emit(path, sendstream.Command{Type: sendstream.CmdRmdir})
	}
	return w.emit(path, sendstream.Command{Type: sendstream.CmdUnlink})
}

// removeStub removes a placeholder that may be gone already: a receiver removes those of a replica's snapshot by
// itself, but keeps those of a local one. Renaming a directory to the path works in both cases.
func (w *commandWriter) removeStub(path string) error {
	err := w.emit(scratchName, sendstream.Command{Type: sendstream.CmdMkdir}, sendstream.Command{Type: sendstream.CmdRename, To: []byte(path)})
	if err != nil {
		return err
	}
	return w.emit(path, sendstream.Command{Type: sendstream.CmdRmdir})
}

// createStub makes a placeholder as [btrfs.SendRequest] does with Nested.
func (w *commandWriter) createStub(path string) error {
	return w.emit(path,
		sendstream.Command{Type: sendstream.CmdMkdir, Ino: btrfs.StubInode},
		sendstream.Command{Type: sendstream.CmdChown},
		sendstream.Command{Type: sendstream.CmdChmod, Mode: plainDirMode &^ syscall.S_IFMT})
}

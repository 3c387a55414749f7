package btrfs

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/btrfs/sendstream"
)

// tails works around a kernel bug that drops trailing zeros from some files. It finds those files
// and generates commands that restore the zeros.
//
// SEND transmits a compressed inline extent with its decompressed length, for example 413 bytes. If
// the file later grew within that block, as with fallocate, zeros follow the extent. Through at
// least Linux 6.18, the kernel assumes that it sent those zeros and, if the file ends there, the
// file size. (In fs/btrfs/send.c, compare end in send_write_or_clone with the length in
// send_encoded_inline_extent.) Streams without compressed extents are unaffected.
//
// Such files are rare. A concurrent tree walk finds them, and only the end command waits for the
// walk. The zeros are sent just before that command, when all files have their final names on the
// receiver.
type tails struct {
	fs     *os.File
	since  uint64 // first transaction covered by the stream
	sector uint64

	ino, size uint64 // current file; size is 0 if the file is unchanged
	lost      []tail
}

// tail is a byte range within one block that SEND omits from a file.
type tail struct{ ino, from, to uint64 }

// add processes the next tree item.
func (t *tails) add(it fstree.Item) {
	if it.ID != t.ino {
		t.ino, t.size = it.ID, 0
	}
	if i, ok := fstree.InodeItemOf(it); ok && i.Changed >= t.since {
		t.size = i.Size
	}
	e, ok := fstree.FileExtentOf(it)
	if !ok || e.Kind != fstree.ExtentInline || !e.Compressed {
		return
	}
	end := e.Offset + e.Length
	blockEnd := (end + t.sector - 1) / t.sector * t.sector
	if to := min(blockEnd, t.size); end < to {
		t.lost = append(t.lost, tail{t.ino, end, to})
	}
}

// commands yields the commands that restore all omitted tails.
func (t *tails) commands(yield func(*sendstream.Command, error) bool) {
	for _, one := range t.lost {
		all, err := t.restore(one)
		if err != nil {
			yield(nil, fmt.Errorf("end of inode %d: %w", one.ino, err))
			return
		}
		for _, c := range all {
			if !yield(&c, nil) {
				return
			}
		}
	}
}

const xattrCapability = "security.capability"

// restore returns the commands that write a tail. They also restore the file's capabilities and
// times, which the write resets.
func (t *tails) restore(one tail) ([]sendstream.Command, error) {
	path, err := FirstName(t.fs, one.ino)
	if err != nil || path == "" { // SEND omits files that were unlinked while open
		return nil, err
	}
	file, err := sys.OpenBeneath(t.fs, path, unix.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	var st unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &st); err != nil {
		return nil, err
	}
	data := make([]byte, one.to-one.from)
	if _, err := file.ReadAt(data, int64(one.from)); err != nil {
		return nil, err
	}
	name := []byte(path)
	all := []sendstream.Command{
		{Type: sendstream.CmdWrite, Path: name, FileOffset: one.from, Data: data},
	}
	var capability [64]byte
	n, err := unix.Fgetxattr(int(file.Fd()), xattrCapability, capability[:])
	if err == nil {
		all = append(all, sendstream.Command{
			Type: sendstream.CmdSetXattr, Path: name, Name: []byte(xattrCapability), Data: capability[:n],
		})
	} else if !errors.Is(err, unix.ENODATA) {
		return nil, err
	}
	at := func(t unix.Timespec) sendstream.Time { return sendstream.Time{Sec: t.Sec, Nsec: uint32(t.Nsec)} }
	times := sendstream.Command{
		Type: sendstream.CmdUtimes, Path: name, ATime: at(st.Atim), MTime: at(st.Mtim), CTime: at(st.Ctim),
	}
	return append(all, times), nil
}

// firstOwnLeaf returns the earliest transaction that could have written a leaf of snap that is not
// shared with base, or 0 if unknown.
//
// Given two unmodified snapshots of one share, every leaf of the later one that is no newer than
// the earlier one is shared. Blocks are never modified in place, and a replaced block never
// returns.
func firstOwnLeaf(snap, base Subvolume) uint64 {
	ofOneShare := !base.ParentUUID.IsZero() && base.ParentUUID == snap.ParentUUID
	unchanged := base.OTransID != 0 && base.isUntouched()
	if ofOneShare && unchanged && base.OTransID <= snap.OTransID {
		return base.OTransID + 1
	}
	return 0
}

// isReceivedOn reports whether snap and base are snapshots of received subvolumes, and snap's
// subvolume was received incrementally on top of base's completed one.
func (p *Pool) isReceivedOn(snap, base Subvolume) bool {
	if base.ReceivedUUID.IsZero() || snap.ReceivedUUID.IsZero() || base.CTransID > base.RTransID {
		return false
	}
	dir, err := p.OpenUUID(snap.ParentUUID)
	if err != nil { // deleted, so the relationship is unknown
		return false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	received, err := Info(dir)
	return err == nil && received.ParentUUID == base.ParentUUID
}

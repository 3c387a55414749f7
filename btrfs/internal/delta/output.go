package delta

import (
	"bytes"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/sendstream"
)

const (
	// sectorSize is the alignment at which a receiver can share extents. It copies other clones.
	sectorSize = 4096
	// maxMerged is the length at which a clone or hole stops growing. Neither side can be interrupted
	// or report progress within one command.
	maxMerged = 8 << 20
)

// output emits the commands for one file at a time. It holds back the latest clone or hole, never both,
// to merge it with the next one.
type output struct {
	emit func(*sendstream.Command) error
	err  error // first error from emit; nothing is emitted after it

	parent         [16]byte
	parentCTransID uint64
	path           []byte

	heldClone match
	heldHole  span
}

// begin starts another file.
func (o *output) begin(path []byte) {
	o.flush()
	o.path = append(o.path[:0], path...)
}

// pass emits a command of the original stream.
func (o *output) pass(c *sendstream.Command) {
	if len(c.Data) > 0 && c.Type == sendstream.CmdWrite && bytes.Equal(c.Path, o.path) {
		o.flushBefore(int64(c.FileOffset))
	} else {
		o.flush()
	}
	o.send(c)
}

func (o *output) write(offset int64, data []byte) {
	if len(data) > 0 {
		o.pass(&sendstream.Command{Type: sendstream.CmdWrite, Path: o.path, FileOffset: uint64(offset), Data: data})
	}
}

func (o *output) clone(m match) {
	if o.heldClone.canGrowAt(m.offset) && o.heldClone.shift == m.shift {
		o.heldClone.length += m.length
		return
	}
	o.flushBefore(m.offset)
	o.heldClone = m
}

func (o *output) hole(offset, length int64) {
	if o.heldHole.canGrowAt(offset) {
		o.heldHole.length += length
		return
	}
	o.flushBefore(offset)
	o.heldHole = span{offset, length}
}

func (s span) canGrowAt(offset int64) bool {
	return s.length > 0 && s.length < maxMerged && s.end() == offset
}

// flushBefore emits the held range when more data is known to follow at offset.
func (o *output) flushBefore(offset int64) {
	if offset >= o.heldHole.end() {
		o.sendHole(o.heldHole)
		o.heldHole = span{}
	}
	o.flush()
}

// flush emits the held range, which may be the end of the file.
//
// A hole does not extend a file, and the kernel sends no truncate command after a write that reaches
// the end. Adding one would change the stream's positions, so the last zero is written instead.
func (o *output) flush() {
	clone, hole := o.heldClone, o.heldHole
	o.heldClone, o.heldHole = match{}, span{}
	if clone.length > 0 {
		o.sendClone(clone)
	}
	if hole.length > 0 {
		hole.length--
		o.sendHole(hole)
		o.write(hole.end(), []byte{0})
	}
}

// sendClone emits m. Sectors that the receiver can share get a command of their own.
func (o *output) sendClone(m match) {
	first := (m.offset + sectorSize - 1) / sectorSize * sectorSize
	last := m.end() / sectorSize * sectorSize
	if m.shift%sectorSize != 0 || first >= last {
		first, last = m.offset, m.end()
	}
	start := m.offset
	for _, end := range []int64{first, last, m.end()} {
		if end > start {
			o.send(&sendstream.Command{
				Type: sendstream.CmdClone, Path: o.path, FileOffset: uint64(start), CloneLen: uint64(end - start),
				CloneUUID: o.parent, CloneCTransID: o.parentCTransID,
				ClonePath: o.path, CloneOffset: uint64(start + m.shift),
			})
		}
		start = end
	}
}

func (o *output) sendHole(s span) {
	if s.length > 0 {
		o.send(&sendstream.Command{
			Type: sendstream.CmdFallocate, Path: o.path, FileOffset: uint64(s.offset), Length: uint64(s.length),
			FallocateMode: unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE,
		})
	}
}

func (o *output) send(c *sendstream.Command) {
	if o.err == nil {
		o.err = o.emit(c)
	}
}

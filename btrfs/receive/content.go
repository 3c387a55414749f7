package receive

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
)

const (
	sectorSize     = 4096
	maxCloneLen    = 1 << 30 // longest clone that is copied or read
	copyBufferSize = 128 << 10
)

// openFile is a file kept open because the next command is likely to use it. The zero value
// holds no file.
type openFile struct {
	*os.File
	path     string
	from, to int64 // last contiguous byte range written and not yet queued for writeback
}

// is reports whether o is the file at path.
func (o *openFile) is(path string) bool { return o.File != nil && o.path == path }

func (o *openFile) size() (int64, error) {
	var st unix.Stat_t
	err := unix.Fstat(int(o.Fd()), &st)
	return st.Size, err
}

// open opens the file at c.Path. The result is valid until open is called for another path.
func (a *applier) open(c *sendstream.Command) (*openFile, error) {
	path := string(c.Path)
	if a.target.is(path) {
		return &a.target, nil
	}
	a.releaseFile()
	s, err := a.dirs.lookup(path)
	if err != nil {
		return nil, err
	}
	file, err := openRegular(s.dir.file, s.name, unix.O_RDWR)
	if err != nil {
		return nil, err
	}
	a.target = openFile{File: file, path: path}
	return &a.target, nil
}

// releaseFile passes the current file to the writeback, which closes it.
func (a *applier) releaseFile() {
	if f := a.target; f.File != nil {
		a.writeback.add(piece{file: f.File, from: f.from, to: f.to, last: true})
	}
	a.target = openFile{}
}

func (a *applier) write(c *sendstream.Command) error {
	file, err := a.open(c)
	if err != nil {
		return err
	}
	return a.put(file, c.Data, int64(c.FileOffset))
}

// put writes data at the given offset. Only the latest contiguous range is queued for
// writeback; earlier ranges are left to syncfs.
func (a *applier) put(file *openFile, data []byte, at int64) error {
	if _, err := file.WriteAt(data, at); err != nil {
		return err
	}
	if at != file.to {
		file.from = at
	}
	file.to = at + int64(len(data))
	if file.to-file.from >= maxPieceBytes {
		a.writeback.add(piece{file: file.File, from: file.from, to: file.to})
		file.from = file.to
	}
	return nil
}

// truncate sets the file size unless it is already correct. Older kernels send a truncate for
// every new file.
func (a *applier) truncate(c *sendstream.Command) error {
	file, err := a.open(c)
	if err != nil {
		return err
	}
	size, err := file.size()
	if err != nil || size == int64(c.Length) {
		return err
	}
	return file.Truncate(int64(c.Length))
}

// clone shares an extent with a file of this snapshot or of an allowed one.
func (a *applier) clone(c *sendstream.Command) error {
	source, err := a.sources.at(c.CloneUUID, string(c.ClonePath))
	if err != nil {
		return fmt.Errorf("clone source %q: %w", c.ClonePath, err)
	}
	file, err := a.open(c)
	if err != nil {
		return err
	}
	if a.sector == 0 {
		if a.sector, err = sectorSizeOf(a.root); err != nil {
			return err
		}
	}
	for _, part := range splitAtSectors(c, a.sector) {
		if err := a.cloneOrCopy(file, source, &part); err != nil {
			return err
		}
	}
	return nil
}

func (a *applier) cloneOrCopy(file *openFile, source *os.File, c *sendstream.Command) error {
	// The kernel refuses an unaligned range too, but only after it has written the file's dirty data
	// and waited for the disk.
	if !fitsSectors(c, source, a.sector) {
		return a.copyRange(file, source, c)
	}
	err := btrfs.CloneRange(file.File, int64(c.FileOffset), source, int64(c.CloneOffset), int64(c.CloneLen))
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP) {
		return a.copyRange(file, source, c)
	}
	fromPreviousVersion := c.CloneUUID == a.sources.id.Parent && bytes.Equal(c.ClonePath, c.Path)
	if err == nil && a.readClones && fromPreviousVersion {
		a.cloned += int64(c.CloneLen)
		return checkReadable(source, int64(c.CloneOffset), int64(c.CloneLen))
	}
	return err
}

// checkReadable reads a range from the disk, which verifies its checksums.
func checkReadable(file *os.File, offset, length int64) error {
	if length > maxCloneLen {
		return ruleError(ruleFits, fmt.Errorf("clone of %d bytes exceeds the maximum extent size", length))
	}
	evict := func() { _ = unix.Fadvise(int(file.Fd()), offset, length, unix.FADV_DONTNEED) } // only a hint
	evict()
	defer evict()
	_, err := io.Copy(io.Discard, io.NewSectionReader(file, offset, length))
	return err
}

// copyRange copies a range that the kernel cannot clone, for example when it is unaligned or only
// one file has checksums. The copy is charged against the stream's space limit. The kernel sends
// at most one extent per clone, so longer ranges, which could take hours, are rejected.
func (a *applier) copyRange(file *openFile, source *os.File, c *sendstream.Command) error {
	if err := a.charge(c.CloneLen); err != nil {
		return err
	}
	if c.CloneLen > maxCloneLen {
		return ruleError(ruleFits, fmt.Errorf("clone of %d bytes exceeds the maximum extent size", c.CloneLen))
	}
	if a.copyBuffer == nil {
		a.copyBuffer = make([]byte, copyBufferSize)
	}
	from, to, length := int64(c.CloneOffset), int64(c.FileOffset), int64(c.CloneLen)
	a.cloned += length
	for done := int64(0); done < length; done += copyBufferSize {
		data := a.copyBuffer[:min(copyBufferSize, length-done)]
		n, err := source.ReadAt(data, from+done)
		if errors.Is(err, io.EOF) {
			return ruleError(ruleFits, fmt.Errorf("the source of the clone ends at byte %d", from+done+int64(n)))
		}
		if err != nil {
			return err
		}
		if err := a.put(file, data, to+done); err != nil {
			return err
		}
	}
	return nil
}

// fallocate applies a fallocate command, such as a hole from the delta filter.
func (a *applier) fallocate(c *sendstream.Command) error {
	file, err := a.open(c)
	if err != nil {
		return err
	}
	return unix.Fallocate(int(file.Fd()), c.FallocateMode, int64(c.FileOffset), int64(c.Length))
}

// encodedWrite writes a compressed extent, or its decompressed data if the kernel rejects the
// encoded write.
func (a *applier) encodedWrite(c *sendstream.Command) error {
	file, err := a.open(c)
	if err != nil {
		return err
	}
	if !a.plain {
		err := file.writeEncoded(c)
		if err == nil {
			return a.compressed.add(file, c)
		}
		if !wantsPlain(err) {
			return err
		}
		a.plain = errors.Is(err, unix.ENOTTY) || errors.Is(err, unix.EOPNOTSUPP)
	}
	data, err := a.decoder.Decode(c)
	if err != nil {
		return ruleError(ruleDecode, err)
	}
	return a.put(file, data, int64(c.FileOffset))
}

// wantsPlain reports whether a plain write may succeed after an encoded write failed with err:
// the ioctl is missing, the range or file cannot be compressed, or there is no space for such
// an extent.
func wantsPlain(err error) bool {
	return errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOTTY) ||
		errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EOPNOTSUPP)
}

// writeEncoded writes one compressed extent. The kernel accepts an unaligned end only at EOF,
// so a file whose truncate comes later in the stream is truncated first. That is safe only for
// an extent of whole sectors, where an unaligned end implies EOF. An inline extent, at most
// one sector long, may end anywhere, and the data after it must be preserved.
func (o *openFile) writeEncoded(c *sendstream.Command) error {
	extent := btrfs.Encoded{
		Offset: int64(c.FileOffset), Len: c.UnencodedFileLen,
		UnencodedLen: c.UnencodedLen, UnencodedOffset: c.UnencodedOffset,
		Compression: c.Compression, Encryption: c.Encryption,
	}
	err := btrfs.EncodedWrite(int(o.Fd()), c.Data, extent)
	end := int64(c.FileOffset + c.UnencodedFileLen)
	endsAtEOF := end%sectorSize != 0 && c.UnencodedLen%sectorSize == 0
	if !errors.Is(err, unix.EINVAL) || !endsAtEOF {
		return err
	}
	size, statErr := o.size()
	if statErr != nil || size <= end {
		return err
	}
	if err := o.Truncate(end); err != nil {
		return err
	}
	return btrfs.EncodedWrite(int(o.Fd()), c.Data, extent)
}

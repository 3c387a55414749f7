package delta

import (
	"bytes"

	"btrmesh/btrfs/sendstream"
)

// minRestored is the shortest write that takes more bytes than the clone command that would replace it.
const minRestored = 64

// Restored is a snapshot, besides the parent, that the receiver has and that the stream's files were restored from.
// The kernel clones most of that data by itself, but not the small files that are stored in the metadata.
type Restored struct {
	Open     func(path string) (Base, error) // like Config.Open
	UUID     [16]byte
	CTransID uint64
}

// restoredClone returns a clone command for a write whose data is at the same place in the restored snapshot. A
// file that cannot be read there is sent as it is.
func (f *Filter) restoredClone(c *sendstream.Command) (*sendstream.Command, bool) {
	from := f.config.Restored
	if from.Open == nil || len(c.Data) < minRestored {
		return nil, false
	}
	base, err := from.Open(string(c.Path))
	if err != nil || base == nil {
		return nil, false
	}
	defer base.Close() //nolint:errcheck // opened for reading
	data := c.Data
	if c.Type == sendstream.CmdEncodedWrite {
		if data, err = f.decoder.Decode(c); err != nil {
			return nil, false
		}
	}
	stored := make([]byte, len(data))
	if n, _ := base.ReadAt(stored, int64(c.FileOffset)); n == 0 || !bytes.Equal(stored[:n], data) {
		return nil, false
	}
	return &sendstream.Command{
		Type: sendstream.CmdClone, Path: c.Path, FileOffset: c.FileOffset, CloneLen: uint64(len(data)),
		CloneUUID: from.UUID, CloneCTransID: from.CTransID, ClonePath: c.Path, CloneOffset: c.FileOffset,
	}, true
}

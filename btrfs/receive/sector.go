package receive

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/sendstream"
)

// sectorSizeOf returns the alignment at which the file system of dir can share extents.
func sectorSizeOf(dir *os.File) (uint64, error) {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &fs); err != nil {
		return 0, fmt.Errorf("read the sector size: %w", err)
	}
	return max(uint64(fs.Bsize), sectorSize), nil
}

// splitAtSectors divides a clone into its whole sectors and the edges around them. A source aligns
// clones to its own sectors, and the kernel refuses all of a range that does not fit the target's.
func splitAtSectors(c *sendstream.Command, sector uint64) []sendstream.Command {
	head := -c.FileOffset % sector
	canAlign := c.FileOffset%sector == c.CloneOffset%sector
	if sector == sectorSize || !canAlign || c.CloneLen < head+sector {
		return []sendstream.Command{*c}
	}
	tail := (c.CloneLen - head) % sector
	var parts []sendstream.Command
	part := *c
	for _, length := range []uint64{head, c.CloneLen - head - tail, tail} {
		if length > 0 {
			part.CloneLen = length
			parts = append(parts, part)
			part.FileOffset += length
			part.CloneOffset += length
		}
	}
	return parts
}

// fitsSectors reports whether a clone begins and ends at the boundary of a sector, or ends with its source.
func fitsSectors(c *sendstream.Command, source *os.File, sector uint64) bool {
	if c.FileOffset%sector != 0 || c.CloneOffset%sector != 0 {
		return false
	}
	if c.CloneLen%sector == 0 {
		return true
	}
	info, err := source.Stat()
	return err == nil && c.CloneOffset+c.CloneLen == uint64(info.Size()) // the copy reports an error
}

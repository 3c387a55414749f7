package fstree

import (
	"iter"
	"os"
)

// FileData is the data that one inode has outside the tree.
type FileData struct {
	Inode   uint64
	Extents []DataExtent // in order; the last may end after the file
}

// AllFileData yields the files of a subvolume that have such data, by inode. It reads every leaf of the tree, which
// verifies the metadata and the inline data. Iteration stops after an error.
func AllFileData(subvolume *os.File) iter.Seq2[FileData, error] {
	return func(yield func(FileData, error) bool) {
		var file FileData
		for it, err := range Search(subvolume, OwnTree, Key{ID: RootInode}, Key{ID: LastFreeID}) {
			if err != nil {
				yield(FileData{}, err)
				return
			}
			e, ok := FileExtentOf(it)
			if !ok || e.Kind != ExtentRegular || e.Disk == 0 {
				continue
			}
			if it.ID != file.Inode {
				if file.Inode != 0 && !yield(file, nil) {
					return
				}
				file = FileData{Inode: it.ID}
			}
			file.Extents = append(file.Extents,
				DataExtent{Start: e.Offset, End: e.Offset + e.Length, disk: e.Disk, shift: e.DecodedOffset - e.Offset})
		}
		if file.Inode != 0 {
			yield(file, nil)
		}
	}
}

// Source returns the address of the extent on the disk, and the range of its content to which e refers.
func (e DataExtent) Source() (address uint64, content ByteRange) {
	return e.disk, ByteRange{e.Start + e.shift, e.End + e.shift}
}

// Without returns the pieces of the extents of one file that another does not have at the same offsets.
func Without(file, other []DataExtent) (pieces []DataExtent) {
	for _, e := range file {
		for len(other) > 0 && other[0].End <= e.Start {
			other = other[1:]
		}
		for _, shared := range other {
			if shared.Start >= e.End {
				break
			}
			if !shared.hasSameSource(e) {
				continue
			}
			if before := e; shared.Start > e.Start {
				before.End = shared.Start
				pieces = append(pieces, before)
			}
			e.Start = shared.End
		}
		if e.Start < e.End {
			pieces = append(pieces, e)
		}
	}
	return pieces
}

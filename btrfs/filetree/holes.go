package filetree

import (
	"errors"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// Limits of Entry.Holes.
const (
	minHole  = 64 << 10 // bytes
	maxHoles = 8192
)

// Extent is a range of bytes in a file.
type Extent struct {
	Offset int64 `cbor:"1,keyasint,omitzero"`
	Length int64 `cbor:"2,keyasint,omitzero"`
}

func (e Extent) end() int64 { return e.Offset + e.Length }

// findHoles returns the large holes of a file. If there are too many, it omits the smaller ones.
func findHoles(file *os.File, size int64) ([]Extent, error) {
	list := holeList{fileSize: size, smallest: minHole}
	for offset := int64(0); size-offset >= list.smallest; {
		start, err := file.Seek(offset, unix.SEEK_HOLE)
		if errors.Is(err, unix.ENXIO) || (err == nil && start >= size) { // a live file can shrink
			break
		}
		if err != nil {
			return nil, err
		}
		offset, err = file.Seek(start, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			offset = size
		} else if err != nil {
			return nil, err
		}
		list.add(Extent{start, min(offset, size) - start})
	}
	return list.holes, nil
}

// LargeHoles selects the holes of a file that belong in [Entry.Holes].
func LargeHoles(all []Extent, fileSize int64) []Extent {
	list := holeList{fileSize: fileSize, smallest: minHole}
	for _, hole := range all {
		list.add(hole)
	}
	return list.holes
}

// holeList collects the largest holes of a file.
type holeList struct {
	fileSize int64
	smallest int64 // length of a hole that is still wanted
	holes    []Extent
}

func (l *holeList) add(hole Extent) {
	if hole.Length >= l.smallest && hole.isAligned(l.fileSize) {
		l.holes = append(l.holes, hole)
	}
	for len(l.holes) > maxHoles {
		l.smallest *= 2
		l.holes = slices.DeleteFunc(l.holes, func(hole Extent) bool { return hole.Length < l.smallest })
	}
}

// isAligned reports whether the data around a hole consists of whole blocks, as tar requires.
func (e Extent) isAligned(fileSize int64) bool {
	return e.Offset%tarBlock == 0 && (e.end()%tarBlock == 0 || e.end() == fileSize)
}

// validHoles reports whether holes are in ascending order and within a file.
func validHoles(holes []Extent, size int64) bool {
	var next int64
	for _, hole := range holes {
		if hole.Offset < next || hole.Length <= 0 || hole.Length > size-hole.Offset || !hole.isAligned(size) {
			return false
		}
		next = hole.end()
	}
	return true
}

// dataBetween returns the ranges of a file outside its holes. The last one ends with the file, even if it is empty.
func dataBetween(holes []Extent, size int64) []Extent {
	var data []Extent
	var offset int64
	for _, hole := range holes {
		if hole.Offset > offset {
			data = append(data, Extent{offset, hole.Offset - offset})
		}
		offset = hole.end()
	}
	return append(data, Extent{offset, size - offset})
}

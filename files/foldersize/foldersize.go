// Package foldersize finds the largest folders of a live share. Its memory does not depend on the number of files or folders.
//
// A file counts with its length, less its holes. The names of a file with hard links share its size equally.
// Compression and reflinks are ignored.
package foldersize

import (
	"cmp"
	"slices"
	"sync/atomic"
)

const (
	maxLargest  = 20   // subfolders in a Listing
	maxListings = 1000 // in a Survey
)

// Size is the sum of some regular files.
type Size struct{ Bytes, Files int64 }

func (s *Size) add(other Size) {
	s.Bytes += other.Bytes
	s.Files += other.Files
}

// Folder is a directory with the size of everything below it.
type Folder struct {
	Size
	Name          string
	HasSubfolders bool
}

// Listing divides the size of a folder into Largest, Smaller and Direct.
type Listing struct {
	Size
	Path           string   // relative to the share, whose top is "."
	Largest        []Folder // largest first
	Smaller        Size     // of the other subfolders
	SmallerFolders int64
	Direct         Size // of the files that are in no subfolder
}

func (l *Listing) addFolder(f Folder) {
	l.add(f.Size)
	i, _ := slices.BinarySearchFunc(l.Largest, f, func(a, b Folder) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name))
	})
	l.Largest = slices.Insert(l.Largest, i, f)
	if len(l.Largest) > maxLargest {
		l.Smaller.add(l.Largest[maxLargest].Size)
		l.SmallerFolders++
		l.Largest = l.Largest[:maxLargest]
	}
}

// Survey has the listings of a measured folder and of the largest folders below it.
type Survey struct {
	listings []*Listing // largest first; a folder precedes its subfolders
}

// Top returns the listing of the measured folder.
func (s *Survey) Top() Listing { return *s.listings[0] }

// Listing returns the listing of a folder, or false if that needs a measurement of its own.
func (s *Survey) Listing(folder string) (Listing, bool) {
	i := slices.IndexFunc(s.listings, func(l *Listing) bool { return l.Path == folder })
	if i < 0 {
		return Listing{}, false
	}
	return *s.listings[i], true
}

// offer keeps a listing while it is among the largest.
func (s *Survey) offer(l *Listing) {
	i, _ := slices.BinarySearchFunc(s.listings, l, func(a, b *Listing) int { return cmp.Compare(b.Bytes, a.Bytes) })
	s.listings = slices.Insert(s.listings, i, l) // before those of equal size, which include its subfolders
	s.listings = s.listings[:min(len(s.listings), maxListings)]
}

// Progress counts the files that a measurement has found. It is safe for concurrent use.
type Progress struct{ bytes, files atomic.Int64 }

// Size returns the sum so far.
func (p *Progress) Size() Size { return Size{Bytes: p.bytes.Load(), Files: p.files.Load()} }

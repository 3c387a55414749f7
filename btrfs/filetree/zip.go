package filetree

import (
	"archive/zip"
	"io"
	"io/fs"
	"math"
	"path"
	"time"
)

// Zip is a Sink that writes a ZIP archive. That format has no hard links, so each name of a file must come with its data.
// An archive that was not finished lacks its index, and no program takes it for complete.
type Zip struct {
	w          *zip.Writer
	root, name string
	zone       *time.Location
	last       *Content // of the last member

	// Omitted has the devices, FIFOs and sockets, which the format lacks.
	Omitted Paths
}

// NewZip returns a sink that writes the tree at root to w, under the given name. Windows reads only the times in zone.
func NewZip(w io.Writer, root, name string, zone *time.Location) *Zip {
	return &Zip{w: zip.NewWriter(w), root: root, name: name, zone: zone, last: NewContent(io.Discard)}
}

// Entry implements Sink.
func (z *Zip) Entry(e Entry) error {
	rel, _ := Rel(z.root, e.Path)
	h := &zip.FileHeader{Name: path.Join(z.name, rel)}
	mode := fs.FileMode(e.permissionsWithoutACL()).Perm()
	switch {
	case e.IsDir():
		h.Name += "/"
		mode |= fs.ModeDir
	case e.IsSymlink():
		mode |= fs.ModeSymlink
	case !e.IsRegular():
		z.Omitted.Add(OnePath(e.Path))
		return nil
	case e.HardLink != "":
		return invalid(e.Path, "hard link in a ZIP archive")
	case totalLength(e.Holes) >= minSparseSaving: // other files are stored, because most large ones are compressed already
		h.Method = zip.Deflate
	}
	if err := z.begin(h, mode, e.Modified.UTC(), e.Target); err != nil {
		return err
	}
	return z.last.Entry(e)
}

// begin ends the last member, and starts another with some text.
func (z *Zip) begin(h *zip.FileHeader, mode fs.FileMode, modified time.Time, text string) error {
	if err := z.last.Finish(); err != nil {
		return err
	}
	earliest := time.Date(1980, time.January, 1, 0, 0, 0, 0, z.zone).Unix()
	h.Modified = time.Unix(min(max(modified.Unix(), earliest), math.MaxUint32), 0).In(z.zone) // the range of the format
	h.SetMode(mode)
	w, err := z.w.CreateHeader(h)
	if err != nil {
		return err
	}
	z.last = NewContent(w)
	_, err = io.WriteString(w, text)
	return err
}

// Data implements Sink.
func (z *Zip) Data(c Chunk) error { return z.last.Data(c) }

// AddNote is like that of an Archive.
func (z *Zip) AddNote(suffix, text string, modified time.Time) error {
	return z.begin(&zip.FileHeader{Name: noteName(z.name, suffix)}, 0o644, modified, text)
}

// Finish ends the archive.
func (z *Zip) Finish() error {
	if err := z.last.Finish(); err != nil {
		return err
	}
	return z.w.Close()
}

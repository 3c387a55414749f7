package filetree

import (
	"archive/tar"
	"io"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// zeros is read-only.
var zeros [64 << 10]byte

// Content is a Sink that writes the bytes of one regular file, with zeros for its holes.
type Content struct {
	w             io.Writer
	written, size int64
}

// NewContent returns a sink that writes to w.
func NewContent(w io.Writer) *Content { return &Content{w: w} }

// Entry implements Sink.
func (c *Content) Entry(e Entry) error {
	c.size = e.Size
	return nil
}

// Data implements Sink.
func (c *Content) Data(chunk Chunk) error {
	if err := c.padTo(chunk.Offset); err != nil {
		return err
	}
	c.written = chunk.end()
	_, err := c.w.Write(chunk.Bytes)
	return err
}

// Finish writes the hole at the end of the file, if there is one.
func (c *Content) Finish() error { return c.padTo(c.size) }

func (c *Content) padTo(offset int64) error {
	for c.written < offset {
		n, err := c.w.Write(zeros[:min(offset-c.written, int64(len(zeros)))])
		if err != nil {
			return err
		}
		c.written += int64(n)
	}
	return nil
}

// Archive is a Sink that writes a POSIX tar archive. It omits sockets, which the format lacks.
type Archive struct {
	tar        *tar.Writer
	root, name string
	content    Content
}

// NewArchive returns a sink that writes the tree at root to w, under the given name.
func NewArchive(w io.Writer, root, name string) *Archive {
	return &Archive{tar: tar.NewWriter(w), root: root, name: name}
}

var (
	tarTypes = map[uint32]byte{
		unix.S_IFREG: tar.TypeReg, unix.S_IFDIR: tar.TypeDir, unix.S_IFLNK: tar.TypeSymlink,
		unix.S_IFIFO: tar.TypeFifo, unix.S_IFCHR: tar.TypeChar, unix.S_IFBLK: tar.TypeBlock,
	}
	// keywordEscaper encodes attribute names for GNU tar.
	keywordEscaper = strings.NewReplacer("%", "%25", "=", "%3D")
)

// Entry implements Sink.
func (a *Archive) Entry(e Entry) error {
	kind, supported := tarTypes[e.format()]
	if err := a.content.Finish(); err != nil || !supported {
		return err
	}
	h := &tar.Header{
		Format: tar.FormatPAX, Typeflag: kind, Name: a.nameOf(e.Path), Linkname: e.Target, Size: e.Size,
		Mode: int64(e.Permissions()), Uid: int(e.UID), Gid: int(e.GID), ModTime: e.Modified.UTC(),
		Devmajor: int64(unix.Major(uint64(e.Device))), Devminor: int64(unix.Minor(uint64(e.Device))),
		PAXRecords: map[string]string{},
	}
	switch {
	case e.IsDir():
		h.Name += "/"
	case e.HardLink != "":
		h.Typeflag, h.Linkname, h.Size = tar.TypeLink, a.nameOf(e.HardLink), 0
	}
	for _, x := range e.Xattrs {
		h.PAXRecords["SCHILY.xattr."+keywordEscaper.Replace(x.Name)] = string(x.Value)
	}
	a.content = Content{w: a.tar, size: h.Size}
	return a.tar.WriteHeader(h)
}

func (a *Archive) nameOf(name string) string {
	rel, _ := Rel(a.root, name)
	return path.Join(a.name, rel)
}

// Data implements Sink.
func (a *Archive) Data(c Chunk) error { return a.content.Data(c) }

// Finish ends the archive.
func (a *Archive) Finish() error {
	if err := a.content.Finish(); err != nil {
		return err
	}
	return a.tar.Close()
}

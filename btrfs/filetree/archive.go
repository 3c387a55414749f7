package filetree

import (
	"archive/tar"
	"fmt"
	"io"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// minSparseSaving is the size of the holes from which a file is stored in the sparse format 1.0 of GNU tar.
// Some programs cannot unpack that.
const minSparseSaving = 1 << 20

// Archive is a Sink that writes a POSIX tar archive. It omits sockets, which the format lacks.
type Archive struct {
	w          io.Writer
	root, name string

	// These describe the last member.
	path    string
	pending []Extent // the ranges of the file that are still to be written
	padding int64
}

// NewArchive returns a sink that writes the tree at root to w, under the given name.
func NewArchive(w io.Writer, root, name string) *Archive {
	return &Archive{w: w, root: root, name: name}
}

var (
	tarTypes = map[uint32]byte{
		unix.S_IFREG: tar.TypeReg, unix.S_IFDIR: tar.TypeDir, unix.S_IFLNK: tar.TypeSymlink,
		unix.S_IFIFO: tar.TypeFifo, unix.S_IFCHR: tar.TypeChar, unix.S_IFBLK: tar.TypeBlock,
	}
	aclKeywords = map[string]string{xattrACL: "SCHILY.acl.access", xattrDefaultACL: "SCHILY.acl.default"}
	// keywordEscaper encodes attribute names for GNU tar.
	keywordEscaper = strings.NewReplacer("%", "%25", "=", "%3D")
)

// Entry implements Sink.
func (a *Archive) Entry(e Entry) error {
	kind, supported := tarTypes[e.format()]
	if err := a.finishMember(); err != nil || !supported {
		return err
	}
	h := paxHeader{
		kind: kind, name: a.nameOf(e.Path), link: e.Target, mode: e.permissionsWithoutACL(), uid: e.UID, gid: e.GID,
		modified: e.Modified, devMajor: unix.Major(uint64(e.Device)), devMinor: unix.Minor(uint64(e.Device)),
		records: attributeRecords(e.Xattrs),
	}
	var sparseMap []byte
	switch {
	case e.IsDir():
		h.name += "/"
	case e.HardLink != "":
		h.kind = tar.TypeLink
		h.link = a.nameOf(e.HardLink)
	case totalLength(e.Holes) >= minSparseSaving:
		a.pending = dataBetween(e.Holes, e.Size)
		sparseMap = encodeSparseMap(a.pending)
		h.records = append(h.records, paxRecord{"GNU.sparse.major", "1"}, paxRecord{"GNU.sparse.minor", "0"},
			paxRecord{"GNU.sparse.name", h.name}, paxRecord{"GNU.sparse.realsize", strconv.FormatInt(e.Size, 10)})
		h.name = path.Join(path.Dir(h.name), "GNUSparseFile.0", path.Base(h.name)) // for programs that lack the format
	default:
		a.pending = []Extent{{0, e.Size}}
	}
	h.size = int64(len(sparseMap)) + totalLength(a.pending)
	a.path = e.Path
	a.padding = tarPadding(h.size)
	_, err := a.w.Write(append(h.encode(), sparseMap...))
	return err
}

func attributeRecords(xattrs []Xattr) []paxRecord {
	var records []paxRecord
	for _, x := range xattrs {
		records = append(records, paxRecord{"SCHILY.xattr." + keywordEscaper.Replace(x.Name), string(x.Value)})
		keyword, isACL := aclKeywords[x.Name]
		if list, valid := parseACL(x.Value); isACL && valid {
			records = append(records, paxRecord{keyword, list.String()})
		}
	}
	return records
}

func totalLength(extents []Extent) (total int64) {
	for _, e := range extents {
		total += e.Length
	}
	return total
}

func encodeSparseMap(data []Extent) []byte {
	text := fmt.Appendln(nil, len(data))
	for _, e := range data {
		text = fmt.Appendf(text, "%d\n%d\n", e.Offset, e.Length)
	}
	return append(text, zeros[:tarPadding(int64(len(text)))]...)
}

func (a *Archive) nameOf(name string) string {
	rel, _ := Rel(a.root, name)
	return path.Join(a.name, rel)
}

// Data implements Sink. Another copy of the file may have zeros where the entry announced a hole, or the reverse.
func (a *Archive) Data(c Chunk) error {
	for len(c.Bytes) > 0 {
		if err := a.padTo(c.Offset); err != nil {
			return err
		}
		length := int64(len(c.Bytes))
		if len(a.pending) > 0 && a.pending[0].Offset == c.Offset {
			length = min(length, a.pending[0].Length)
			if err := a.writePending(c.Bytes[:length]); err != nil {
				return err
			}
		} else {
			if len(a.pending) > 0 {
				length = min(length, a.pending[0].Offset-c.Offset)
			}
			if slices.ContainsFunc(c.Bytes[:length], func(b byte) bool { return b != 0 }) {
				return invalid(a.path, "data in a hole")
			}
		}
		c.Offset += length
		c.Bytes = c.Bytes[length:]
	}
	return nil
}

// writePending writes the beginning of the first pending range.
func (a *Archive) writePending(data []byte) error {
	a.pending[0].Offset += int64(len(data))
	a.pending[0].Length -= int64(len(data))
	if a.pending[0].Length == 0 {
		a.pending = a.pending[1:]
	}
	_, err := a.w.Write(data)
	return err
}

// padTo writes zeros for the pending ranges before an offset.
func (a *Archive) padTo(offset int64) error {
	for len(a.pending) > 0 && a.pending[0].Offset < offset {
		next := a.pending[0]
		if err := a.writePending(zeros[:min(next.Length, offset-next.Offset, int64(len(zeros)))]); err != nil {
			return err
		}
	}
	return nil
}

func (a *Archive) finishMember() error {
	if err := a.padTo(math.MaxInt64); err != nil {
		return err
	}
	padding := zeros[:a.padding]
	a.pending = nil
	a.padding = 0
	if len(padding) == 0 { // an empty write would send the headers of a download
		return nil
	}
	_, err := a.w.Write(padding)
	return err
}

// AddNote adds a text file beside the tree. Its name is that of the tree with a suffix.
func (a *Archive) AddNote(suffix, text string, modified time.Time) error {
	if err := a.finishMember(); err != nil {
		return err
	}
	h := paxHeader{kind: tar.TypeReg, name: noteName(a.name, suffix), size: int64(len(text)), mode: 0o644, modified: Time{Sec: modified.Unix()}}
	a.padding = tarPadding(h.size)
	_, err := a.w.Write(append(h.encode(), text...))
	return err
}

func noteName(tree, suffix string) string {
	if len(tree)+len(suffix) > maxName {
		return "archive" + suffix
	}
	return tree + suffix
}

// Finish ends the archive.
func (a *Archive) Finish() error {
	if err := a.finishMember(); err != nil {
		return err
	}
	_, err := a.w.Write(zeros[:2*tarBlock])
	return err
}

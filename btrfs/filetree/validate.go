package filetree

import (
	"crypto/sha256"
	"path"
)

// Validator is a Sink that passes on only a well-formed tree with the expected root. Every entry
// lies in a directory that the same sequence created, so none can be reached through a link. Its
// own errors wrap ErrInvalid and leave it unchanged.
type Validator struct {
	sink     Sink
	root     Entry
	last     Entry
	offset   int64
	linkable map[[sha256.Size]byte]bool // by hash of the path, since a peer chooses its length
}

// NewValidator returns a validator for the tree at root.
func NewValidator(root Entry, sink Sink) *Validator {
	return &Validator{sink: sink, root: root, linkable: map[[sha256.Size]byte]bool{}}
}

// Position returns the point at which another sender can continue.
func (v *Validator) Position() Position { return Position{v.last.Path, v.offset} }

// Entry implements Sink.
func (v *Validator) Entry(e Entry) error {
	if err := e.Check(); err != nil {
		return err
	}
	switch first := v.last.Path == ""; {
	case first && !v.isRoot(e):
		return invalid(e.Path, "not the requested file")
	case !first && !v.mayFollow(e.Path):
		return invalid(e.Path, "out of order or outside the requested directory")
	case e.HardLink != "" && !v.linkable[sha256.Sum256([]byte(e.HardLink))]:
		return invalid(e.Path, "hard link to an unknown file")
	}
	if e.Linked && e.HardLink == "" {
		v.linkable[sha256.Sum256([]byte(e.Path))] = true
	}
	v.last, v.offset = e, 0
	return v.sink.Entry(e)
}

func (v *Validator) isRoot(e Entry) bool {
	return e.Path == v.root.Path && (e.Metadata == v.root.Metadata || e.IsDir() && v.root.IsDir())
}

func (v *Validator) mayFollow(name string) bool {
	current := v.last.Path
	if !v.last.IsDir() {
		current = path.Dir(current)
	}
	_, parentIsOpen := Rel(path.Dir(name), current)
	_, belowRoot := Rel(v.root.Path, name)
	return v.root.IsDir() && belowRoot && parentIsOpen && Compare(name, v.last.Path) > 0
}

// Data implements Sink.
func (v *Validator) Data(c Chunk) error {
	length := int64(len(c.Bytes))
	if !v.last.hasData() || length == 0 || c.Offset < v.offset || c.Offset > v.last.Size-length {
		return invalid(v.last.Path, "data out of order or outside the file")
	}
	v.offset = c.end()
	return v.sink.Data(c)
}

// InFile reports whether more data may follow for the last entry.
func (v *Validator) InFile() bool { return v.last.hasData() && v.offset < v.last.Size }

// SkipFile moves the position past the data of the last entry.
func (v *Validator) SkipFile() { v.offset = v.last.Size }

// SkipTo moves the position forward within the last entry.
func (v *Validator) SkipTo(offset int64) { v.offset = max(v.offset, min(offset, v.last.Size)) }

// End checks that the sequence was not empty.
func (v *Validator) End() error {
	if v.last.Path == "" {
		return invalid(v.root.Path, "nothing was sent")
	}
	return nil
}

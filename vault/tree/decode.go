package tree

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
)

// RawNode is a node of which only the name is decoded.
type RawNode struct {
	Name string
	JSON []byte // points into the blob
}

// Nodes yields the nodes of a tree blob. It checks their names and their order. An error ends the sequence.
func Nodes(blob []byte) iter.Seq2[RawNode, error] {
	return func(yield func(RawNode, error) bool) {
		if err := scanNodes(blob, func(n RawNode) bool { return yield(n, nil) }); err != nil {
			yield(RawNode{}, err)
		}
	}
}

func scanNodes(blob []byte, yield func(RawNode) bool) error {
	if len(blob) > MaxBlobSize {
		return invalid("the listing of a directory exceeds %d MiB", MaxBlobSize>>20)
	}
	s := scanner{text: blob}
	previous := ""
	for key := range s.fields() {
		if string(key) != "nodes" {
			s.skip()
			continue
		}
		for range s.elements() {
			n := s.rawNode()
			if s.err != nil {
				return s.err
			}
			if err := checkName(n.Name); err != nil {
				return err
			}
			if err := checkOrder(previous, n.Name); err != nil {
				return err
			}
			previous = n.Name
			if !yield(n) {
				return nil
			}
		}
	}
	s.expectEnd()
	return s.err
}

func (s *scanner) rawNode() (n RawNode) {
	s.peek()
	start := s.at
	for key := range s.fields() {
		if string(key) == "name" {
			n.Name = s.name()
			s.skipToClose()
			break
		}
		s.skip()
	}
	n.JSON = s.text[start:s.at:s.at]
	return n
}

// name is the inverse of quoteName.
func (s *scanner) name() string {
	quoted := s.string()
	if bytes.IndexByte(quoted, '\\') < 0 {
		return string(quoted)
	}
	name, err := strconv.Unquote(`"` + string(quoted) + `"`)
	if err != nil {
		s.fail("a quoted file name")
	}
	return name
}

// Decode returns all nodes of a tree blob.
func Decode(blob []byte) ([]Node, error) {
	var nodes []Node
	for raw, err := range Nodes(blob) {
		if err != nil {
			return nil, err
		}
		n, err := raw.Decode()
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// Decode decodes and validates the node. The result does not point into the blob.
func (r RawNode) Decode() (Node, error) {
	s := scanner{text: r.JSON}
	var f nodeFields
	for key := range s.fields() {
		f.scan(&s, key)
	}
	s.expectEnd()
	if s.err != nil {
		return Node{}, fmt.Errorf("%q: %w", r.Name, s.err)
	}
	n := f.node()
	if n.Name != r.Name {
		return Node{}, invalid("%q has a second name", r.Name)
	}
	if err := n.check(); err != nil {
		return Node{}, err
	}
	return n, nil
}

// nodeFields collects the fields of a node, which can come in any order.
type nodeFields struct {
	Node
	typeName                    []byte
	mode                        fs.FileMode
	rawTarget                   string
	xattrNames                  []string
	hasExtension                bool
	exactModified, exactChanged filetree.Time // zero unless the time is out of range
}

// scan consumes the value of one field.
func (f *nodeFields) scan(s *scanner, key []byte) {
	switch string(key) {
	case "name":
		f.Name = s.name()
	case "type":
		f.typeName = s.string()
	case "mode":
		f.mode = fs.FileMode(s.uint32())
	case "mtime":
		f.Modified = s.time()
	case "ctime":
		f.Changed = s.time()
	case "uid":
		f.UID = s.uint32()
	case "gid":
		f.GID = s.uint32()
	case "inode":
		f.Inode = s.uint64()
	case "device_id":
		f.FileSystem = s.uint64()
	case "size":
		f.Size = int64(s.uint(math.MaxInt64))
	case "links":
		f.Links = s.uint64()
	case "linktarget":
		f.Target = string(s.string())
	case "linktarget_raw":
		f.rawTarget = string(s.base64())
	case "extended_attributes":
		f.Xattrs = s.xattrs()
	case "device":
		f.Device = s.uint64()
	case "content":
		for range s.elements() {
			f.Content = append(f.Content, s.id())
		}
	case "subtree":
		f.Subtree = s.id()
	case "generic_attributes":
		f.scanGenericAttributes(s)
	default:
		f.scanOtherMember(s, key)
	}
}

func (f *nodeFields) scanGenericAttributes(s *scanner) {
	for name := range s.fields() {
		if string(name) != extensionName {
			s.skip()
			continue
		}
		f.hasExtension = true
		for key := range s.fields() {
			f.scanExtension(s, key)
		}
	}
}

func (f *nodeFields) scanExtension(s *scanner, key []byte) {
	switch string(key) {
	case "generation":
		f.Generation = s.uint64()
	case "holes":
		for range s.elements() {
			offset, length := s.pair()
			f.Holes = append(f.Holes, filetree.Extent{Offset: offset, Length: length})
		}
	case "sizes":
		for range s.elements() {
			f.Sizes = append(f.Sizes, s.uint32())
		}
	case "mtime":
		f.exactModified.Sec, f.exactModified.Nsec = s.pair()
	case "ctime":
		f.exactChanged.Sec, f.exactChanged.Nsec = s.pair()
	case "xattr_names":
		for range s.elements() {
			f.xattrNames = append(f.xattrNames, string(s.base64()))
		}
	case "flags":
		f.Flags = btrfs.InodeFlags(s.uint64()) & btrfs.RestoredFlags
	case "stub":
		f.IsStub = s.bool()
	default:
		s.skip()
	}
}

func (f *nodeFields) node() Node {
	n := f.Node
	n.Mode = decodeMode(f.typeName, f.mode)
	n.Target = cmp.Or(f.rawTarget, f.Target)
	n.Modified = cmp.Or(f.exactModified, f.Modified)
	n.Changed = cmp.Or(f.exactChanged, f.Changed)
	if n.IsDir() {
		n.Links = 0
	}
	for i := range min(len(f.xattrNames), len(n.Xattrs)) {
		n.Xattrs[i].Name = f.xattrNames[i]
	}
	slices.SortFunc(n.Xattrs, compareXattrs) // restic stores them in the order of the file system

	// restic's "repair snapshots" takes lost blobs out of a file, but keeps the generic attribute as it is.
	lostBlobs := len(n.Content) < len(n.Sizes) || len(n.Content) == 0
	if f.hasExtension && lostBlobs {
		n.Sizes = nil
		n.Holes = nil
	}
	if n.IsDir() && n.Inode == btrfs.StubInode && n.Changed == (filetree.Time{}) {
		n.IsStub = true
	}
	return n
}

func (s *scanner) xattrs() (all []filetree.Xattr) {
	for range s.elements() {
		var x filetree.Xattr
		var rawName string
		for key := range s.fields() {
			switch string(key) {
			case "name":
				x.Name = string(s.string())
			case rawNameMember:
				rawName = string(s.base64())
			case "value":
				x.Value = s.base64()
			default:
				s.skip()
			}
		}
		x.Name = cmp.Or(rawName, x.Name)
		if x.Name == "" {
			s.fail("the name of an extended attribute")
		}
		all = append(all, x)
	}
	return all
}

func compareXattrs(a, b filetree.Xattr) int { return strings.Compare(a.Name, b.Name) }

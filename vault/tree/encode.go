package tree

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

const (
	blobPrefix = `{"nodes":[`
	blobSuffix = "]}\n"

	// extensionName is the generic attribute that holds the fields which restic lacks.
	extensionName = "btrmesh.v1"

	usualNodeSize = 512 // bytes
)

// The times that RFC 3339 can express, in seconds since 1970.
const (
	firstSecond = -62167219200 // the year 0 begins
	lastSecond  = 253402300799 // the year 9999 ends
)

// Encoder builds tree blobs. Equal nodes give equal bytes. The zero value is ready to use.
type Encoder struct {
	blob []byte
	last string // name of the previous node; empty before the first
}

// Add appends a node. Names must ascend bytewise. After an error the blob is unchanged.
func (e *Encoder) Add(n *Node) error {
	if err := n.check(); err != nil {
		return err
	}
	if err := checkOrder(e.last, n.Name); err != nil {
		return err
	}
	return e.accept(n.Name, appendNode(e.separated(), n))
}

// AddRaw is like Add for a node that [Nodes] returned. It copies the node without decoding it.
func (e *Encoder) AddRaw(n RawNode) error {
	if err := checkOrder(e.last, n.Name); err != nil {
		return err
	}
	return e.accept(n.Name, append(e.separated(), n.JSON...))
}

// Finish returns the blob and begins a new one. The result is valid until the next call of any method.
func (e *Encoder) Finish() []byte {
	if e.last == "" {
		e.blob = append(e.blob[:0], blobPrefix...)
	}
	e.last = ""
	e.blob = append(e.blob, blobSuffix...)
	return e.blob
}

// separated returns the blob with the text that precedes the next node.
func (e *Encoder) separated() []byte {
	if e.last == "" {
		return append(e.blob[:0], blobPrefix...)
	}
	if cap(e.blob)-len(e.blob) < usualNodeSize { // append would grow a large blob in many small steps
		e.blob = slices.Grow(e.blob, len(e.blob))
	}
	return append(e.blob, ',')
}

func (e *Encoder) accept(name string, blob []byte) error {
	if len(blob)+len(blobSuffix) > MaxBlobSize {
		return fmt.Errorf("the listing of the directory exceeds %d MiB at %q", MaxBlobSize>>20, name)
	}
	e.blob = blob
	e.last = name
	return nil
}

func checkOrder(previous, name string) error {
	switch {
	case name == previous:
		return invalid("%q appears twice", name)
	case name < previous:
		return invalid("%q is out of order after %q", name, previous)
	}
	return nil
}

// appendNode writes the same bytes as restic, which refuses to rewrite a tree that it would encode differently.
func appendNode(b []byte, n *Node) []byte {
	typeName, mode := encodeMode(n.Mode)
	b = appendString(append(b, `{"name":`...), quoteName(n.Name))
	b = appendString(append(b, `,"type":`...), typeName)
	b = appendNonzero(b, `,"mode":`, uint64(mode))
	b = append(b, `,"mtime":`...)
	start := len(b)
	b = appendTime(b, n.Modified)
	modified := b[start:]
	b = append(append(b, `,"atime":`...), modified...)
	b = appendTime(append(b, `,"ctime":`...), n.Changed)
	b = strconv.AppendUint(append(b, `,"uid":`...), uint64(n.UID), 10)
	b = strconv.AppendUint(append(b, `,"gid":`...), uint64(n.GID), 10)
	b = appendNonzero(b, `,"inode":`, n.Inode)
	b = appendNonzero(b, `,"device_id":`, n.FileSystem)
	b = appendNonzero(b, `,"size":`, uint64(n.Size))
	if !n.IsDir() {
		b = appendNonzero(b, `,"links":`, n.Links)
	}
	if n.Target != "" {
		b = appendString(append(b, `,"linktarget":`...), n.Target)
	}
	if !utf8.ValidString(n.Target) {
		b = appendBytes(append(b, `,"linktarget_raw":`...), []byte(n.Target))
	}
	if len(n.Xattrs) > 0 {
		b = appendList(append(b, `,"extended_attributes":`...), n.Xattrs, appendXattr)
	}
	b = appendExtension(b, n)
	b = appendNonzero(b, `,"device":`, n.Device)
	if n.IsRegular() { // restic requires the list even if it is empty
		b = appendList(append(b, `,"content":`...), n.Content, appendID)
	} else {
		b = append(b, `,"content":null`...)
	}
	if n.IsDir() {
		b = appendID(append(b, `,"subtree":`...), n.Subtree)
	}
	return append(b, '}')
}

// appendExtension appends our generic attribute, unless it would be empty.
func appendExtension(b []byte, n *Node) []byte {
	without := len(b)
	b = append(b, `,"generic_attributes":{"`+extensionName+`":`...)
	start := len(b)
	b = appendExtensionFields(b, n)
	if len(b) == start {
		return b[:without]
	}
	b[start] = '{' // in place of the first comma
	return append(b, "}}"...)
}

func appendExtensionFields(b []byte, n *Node) []byte {
	b = appendNonzero(b, `,"generation":`, n.Generation)
	if len(n.Holes) > 0 {
		b = appendList(append(b, `,"holes":`...), n.Holes, appendExtent)
	}
	if len(n.Sizes) > 0 {
		b = appendList(append(b, `,"sizes":`...), n.Sizes, appendSize)
	}
	if clamp(n.Modified) != n.Modified {
		b = appendPair(append(b, `,"mtime":`...), n.Modified.Sec, n.Modified.Nsec)
	}
	if clamp(n.Changed) != n.Changed {
		b = appendPair(append(b, `,"ctime":`...), n.Changed.Sec, n.Changed.Nsec)
	}
	if slices.ContainsFunc(n.Xattrs, func(x filetree.Xattr) bool { return !utf8.ValidString(x.Name) }) {
		b = appendList(append(b, `,"xattr_names":`...), n.Xattrs, appendXattrName)
	}
	b = appendNonzero(b, `,"flags":`, uint64(n.Flags))
	if n.IsStub {
		b = append(b, `,"stub":true`...)
	}
	return b
}

// needsEscape reports whether Go or JSON might write a character in another way.
func needsEscape(r rune) bool {
	return r < ' ' || r > '~' || r == '"' || r == '\\' || r == '<' || r == '>' || r == '&'
}

// quoteName returns the inside of a Go string literal, the form in which restic stores names.
func quoteName(name string) string {
	if !strings.ContainsFunc(name, needsEscape) {
		return name
	}
	quoted := strconv.Quote(name)
	return quoted[1 : len(quoted)-1]
}

// appendString appends s as encoding/json does.
func appendString(b []byte, s string) []byte {
	if !strings.ContainsFunc(s, needsEscape) {
		return append(append(append(b, '"'), s...), '"')
	}
	quoted, _ := json.Marshal(s) // a string is always encodable
	return append(b, quoted...)
}

func appendXattrName(b []byte, x filetree.Xattr) []byte { return appendBytes(b, []byte(x.Name)) }

func appendBytes(b, value []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), value), '"')
}

func appendID(b []byte, id format.ID) []byte {
	return append(hex.AppendEncode(append(b, '"'), id[:]), '"')
}

func appendNonzero(b []byte, key string, number uint64) []byte {
	if number == 0 {
		return b
	}
	return strconv.AppendUint(append(b, key...), number, 10)
}

// clamp returns the nearest time that RFC 3339 can express.
func clamp(t filetree.Time) filetree.Time {
	t.Sec = min(max(t.Sec, firstSecond), lastSecond)
	return t
}

func appendTime(b []byte, t filetree.Time) []byte {
	return append(clamp(t).UTC().AppendFormat(append(b, '"'), time.RFC3339Nano), '"')
}

func appendXattr(b []byte, x filetree.Xattr) []byte {
	b = appendString(append(b, `{"name":`...), strings.ToValidUTF8(x.Name, "?"))
	return append(appendBytes(append(b, `,"value":`...), x.Value), '}')
}

func appendSize(b []byte, size uint32) []byte { return strconv.AppendUint(b, uint64(size), 10) }

func appendExtent(b []byte, e filetree.Extent) []byte { return appendPair(b, e.Offset, e.Length) }

func appendPair(b []byte, first, second int64) []byte {
	b = strconv.AppendInt(append(b, '['), first, 10)
	b = strconv.AppendInt(append(b, ','), second, 10)
	return append(b, ']')
}

func appendList[T any](b []byte, list []T, appendItem func([]byte, T) []byte) []byte {
	b = append(b, '[')
	for i, item := range list {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendItem(b, item)
	}
	return append(b, ']')
}

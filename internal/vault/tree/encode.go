package tree

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"btrmesh/internal/filetree"
	"btrmesh/internal/vault/format"
)

const (
	blobPrefix = `{"nodes":[`
	blobSuffix = "]}\n"
	hexDigits  = "0123456789abcdef"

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
		b = appendText(b, `,"linktarget":`, `,"linktarget_raw":`, n.Target)
	}
	if len(n.Xattrs) > 0 {
		b = appendList(append(b, `,"extended_attributes":`...), n.Xattrs, appendXattr)
	}
	b = appendNonzero(b, `,"device":`, n.Device)
	if n.IsRegular() { // restic requires the list even if it is empty
		b = appendList(append(b, `,"content":`...), n.Content, appendID)
	}
	if n.IsDir() {
		b = appendID(append(b, `,"subtree":`...), n.Subtree)
	}
	return append(appendExtensions(b, n), '}')
}

// appendExtensions appends the fields that restic does not know.
func appendExtensions(b []byte, n *Node) []byte {
	b = appendNonzero(b, `,"btrmesh_generation":`, n.Generation)
	if len(n.Holes) > 0 {
		b = appendList(append(b, `,"btrmesh_holes":`...), n.Holes, appendExtent)
	}
	if len(n.Sizes) > 0 {
		b = appendList(append(b, `,"btrmesh_sizes":`...), n.Sizes, appendSize)
	}
	if clamp(n.Modified) != n.Modified {
		b = appendPair(append(b, `,"btrmesh_mtime":`...), n.Modified.Sec, n.Modified.Nsec)
	}
	if clamp(n.Changed) != n.Changed {
		b = appendPair(append(b, `,"btrmesh_ctime":`...), n.Changed.Sec, n.Changed.Nsec)
	}
	if n.IsStub {
		b = append(b, `,"btrmesh_stub":true`...)
	}
	return b
}

// quoteName returns the inside of a Go string literal, the form in which restic stores names. Unlike
// strconv.Quote, it does not depend on the version of Unicode.
func quoteName(name string) string {
	needsEscape := func(r rune) bool { return r < ' ' || r == '"' || r == '\\' || r == utf8.RuneError }
	if !strings.ContainsFunc(name, needsEscape) {
		return name
	}
	var quoted []byte
	for name != "" {
		r, size := utf8.DecodeRuneInString(name)
		if needsEscape(r) {
			size = 1
			quoted = append(quoted, '\\', 'x', hexDigits[name[0]>>4], hexDigits[name[0]&0xf])
		} else {
			quoted = append(quoted, name[:size]...)
		}
		name = name[size:]
	}
	return string(quoted)
}

// appendString appends valid UTF-8 as a JSON string.
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"', c == '\\':
			b = append(b, '\\', c)
		case c < ' ':
			b = append(b, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&0xf])
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}

// appendText appends a field with s. If s is not UTF-8, that is an approximation, and a second field has the bytes.
func appendText(b []byte, key, rawKey, s string) []byte {
	if utf8.ValidString(s) {
		return appendString(append(b, key...), s)
	}
	b = appendString(append(b, key...), strings.ToValidUTF8(s, "?"))
	return appendBytes(append(b, rawKey...), []byte(s))
}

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
	b = appendText(b, `{"name":`, `,"btrmesh_name":`, x.Name)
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

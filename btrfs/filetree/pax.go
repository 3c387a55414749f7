package filetree

import (
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"
)

// This file encodes headers of the POSIX pax format. Package archive/tar cannot write sparse files.

const tarBlock = 512

// paxHeader describes a member of an archive.
type paxHeader struct {
	kind               byte
	name, link         string
	size               int64 // of the bytes that follow
	mode, uid, gid     uint32
	modified           Time
	devMajor, devMinor uint32
	records            []paxRecord
}

type paxRecord struct{ key, value string }

// ustarField is the place of a field in a header block.
type ustarField struct{ offset, size int }

var (
	ustarName     = ustarField{0, 100}
	ustarMode     = ustarField{100, 8}
	ustarUID      = ustarField{108, 8}
	ustarGID      = ustarField{116, 8}
	ustarSize     = ustarField{124, 12}
	ustarModified = ustarField{136, 12}
	ustarChecksum = ustarField{148, 8}
	ustarKind     = ustarField{156, 1}
	ustarLink     = ustarField{157, 100}
	ustarMagic    = ustarField{257, 8}
	ustarDevMajor = ustarField{329, 8}
	ustarDevMinor = ustarField{337, 8}
)

func (f ustarField) holdsNumber(n int64) bool { return n >= 0 && n < 1<<(3*(f.size-1)) }

func (f ustarField) holdsText(s string) bool {
	return len(s) <= f.size && utf8.ValidString(s) && utf8.RuneCountInString(s) == len(s)
}

func (f ustarField) setText(block []byte, s string) { copy(block[f.offset:f.offset+f.size], s) }

// setNumber writes 0 if n does not fit.
func (f ustarField) setNumber(block []byte, n int64) {
	if !f.holdsNumber(n) {
		n = 0
	}
	f.setText(block, fmt.Sprintf("%0*o", f.size-1, n))
}

// encode returns the header, preceded by an extended header if it needs one.
func (h paxHeader) encode() []byte {
	var text []byte
	for _, r := range append(h.overflow(), h.records...) {
		text = r.appendTo(text)
	}
	if len(text) == 0 {
		return h.block()
	}
	extended := paxHeader{kind: 'x', name: "PaxHeaders.0/header", size: int64(len(text)), mode: 0o600}
	encoded := append(extended.block(), text...)
	encoded = append(encoded, zeros[:tarPadding(extended.size)]...)
	return append(encoded, h.block()...)
}

// overflow returns records for the values that the header block cannot hold.
func (h paxHeader) overflow() []paxRecord {
	var records []paxRecord
	if !utf8.ValidString(h.name) || !utf8.ValidString(h.link) {
		records = append(records, paxRecord{"hdrcharset", "BINARY"})
	}
	if !ustarName.holdsText(h.name) {
		records = append(records, paxRecord{"path", h.name})
	}
	if !ustarLink.holdsText(h.link) {
		records = append(records, paxRecord{"linkpath", h.link})
	}
	addNumber := func(key string, field ustarField, n int64) {
		if !field.holdsNumber(n) {
			records = append(records, paxRecord{key, strconv.FormatInt(n, 10)})
		}
	}
	addNumber("size", ustarSize, h.size)
	addNumber("uid", ustarUID, int64(h.uid))
	addNumber("gid", ustarGID, int64(h.gid))
	switch t := h.modified; {
	case t.Nsec == 0:
		addNumber("mtime", ustarModified, t.Sec)
	case t.Sec < 0:
		records = append(records, paxRecord{"mtime", fmt.Sprintf("-%d.%09d", -(t.Sec + 1), int64(time.Second)-t.Nsec)})
	default:
		records = append(records, paxRecord{"mtime", fmt.Sprintf("%d.%09d", t.Sec, t.Nsec)})
	}
	return records
}

func (h paxHeader) block() []byte {
	block := make([]byte, tarBlock)
	ustarName.setText(block, h.name)
	ustarMode.setNumber(block, int64(h.mode))
	ustarUID.setNumber(block, int64(h.uid))
	ustarGID.setNumber(block, int64(h.gid))
	ustarSize.setNumber(block, h.size)
	ustarModified.setNumber(block, h.modified.Sec)
	ustarKind.setText(block, string(h.kind))
	ustarLink.setText(block, h.link)
	ustarMagic.setText(block, "ustar\x0000")
	ustarDevMajor.setNumber(block, int64(h.devMajor))
	ustarDevMinor.setNumber(block, int64(h.devMinor))
	ustarChecksum.setText(block, "        ") // the field counts as spaces
	sum := 0
	for _, b := range block {
		sum += int(b)
	}
	ustarChecksum.setText(block, fmt.Sprintf("%06o\x00", sum))
	return block
}

// appendTo appends the record, which begins with its own length.
func (r paxRecord) appendTo(text []byte) []byte {
	rest := " " + r.key + "=" + r.value + "\n"
	length := len(rest)
	for length != len(rest)+len(strconv.Itoa(length)) {
		length++
	}
	return append(strconv.AppendInt(text, int64(length), 10), rest...)
}

// tarPadding returns the number of zeros that complete the last block of some data.
func tarPadding(size int64) int64 { return -size & (tarBlock - 1) }

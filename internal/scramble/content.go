package scramble

import (
	"bytes"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gabriel-vasile/mimetype"
)

const (
	// pageSize is the length of a file's head, which is the only part that is read.
	pageSize = 4096
	// minSize is the length below which random bytes cannot be told from compressed ones.
	minSize = 512
)

// Limits of [unevenness]. Random bytes give 255, with a deviation of 23. A value between the limits proves nothing.
const (
	maxRandom     = 350
	minStructured = 450
)

// unevenness returns the chi-square of the byte counts in a head. It passes over the start, where encrypted files have a header too.
func unevenness(head []byte) float64 {
	const maxHeader = 512
	body := head[min(maxHeader, len(head)/2):]
	n := float64(len(body))
	return 256*(n+2*float64(equalPairs(body)))/n - n
}

// equalPairs counts the pairs of positions that hold the same byte.
func equalPairs(data []byte) (pairs int) {
	var counts [256]int
	for _, b := range data {
		pairs += counts[b]
		counts[b]++
	}
	return pairs
}

// hasHeader reports whether a head starts with fields, such as lengths, names or tables. Random bytes give 8 pairs.
func hasHeader(head []byte) bool {
	const length, minPairs = 64, 22
	return equalPairs(head[:length]) >= minPairs
}

// formatOf returns the format of a head, or nil if it has none that is known.
func formatOf(head []byte) *mimetype.MIME {
	format := mimetype.Detect(head)
	if format.Parent() == nil {
		return nil
	}
	// These formats have a short signature, which an attack may keep, but a valid file continues with a header.
	needsHeader := slices.ContainsFunc([]string{"image/jpeg", "image/tiff", "application/pdf", "application/zip"}, format.Is)
	if needsHeader && !hasHeader(head) {
		return nil
	}
	return format
}

// isShortText reports whether a file that is too short for statistics is readable.
func isShortText(head []byte) bool { return len(head) > 0 && utf8.Valid(head) }

// looksRandom reports whether a head of at least minSize bytes has neither structure nor a known format.
func looksRandom(head []byte) bool { return unevenness(head) < maxRandom && formatOf(head) == nil }

// mayBeLockedArchive reports whether a head of at least minSize bytes starts an archive that can have a password, and looks random.
// Only a zip file says in its head whether it has one.
func mayBeLockedArchive(head []byte) bool {
	const zipFlags, zipIsEncrypted, maxIndex = 6, 1, 256
	format := mimetype.Detect(head)
	isLockedZip := bytes.HasPrefix(head, []byte("PK\x03\x04")) && head[zipFlags]&zipIsEncrypted != 0
	if !isLockedZip && !format.Is("application/x-7z-compressed") && !format.Is("application/x-rar-compressed") {
		return false
	}
	return unevenness(head[:len(head)-maxIndex]) < maxRandom // the head of a small archive ends with its index
}

// wasReadable reports whether a head of at least minSize bytes is certainly not encrypted.
func wasReadable(name string, head []byte) bool {
	if isPreallocated := len(bytes.TrimLeft(head, "\x00")) == 0; isPreallocated {
		return false
	}
	if unevenness(head) > minStructured {
		return true
	}
	// Random bytes sometimes match a short signature, so the header or the name has to agree.
	format, ending := formatOf(head), endingOf(name)
	if format == nil {
		return false
	}
	return hasHeader(head) || ending != "" && ending == format.Extension()
}

// continues reports whether a head that looks random is an honest version of an old one, in a format that is not known.
// Either it has the same kind of header, like a reused database log, or it wraps the old data.
func continues(old, now []byte) bool {
	const signature = 2
	hasSameHeader := bytes.Equal(old[:signature], now[:signature]) && hasHeader(now)
	return hasSameHeader || wraps(old, now)
}

// wraps reports whether a head has the data of an old one.
func wraps(old, now []byte) bool {
	const piece = 32
	middle := old[len(old)/2:][:piece]
	isPadding := bytes.Count(middle, middle[:1]) > piece/2
	return !isPadding && bytes.Contains(now, middle)
}

// IsReadable reports whether a file is certainly not encrypted. head is its first HeadSize bytes, or all of a shorter file.
func IsReadable(name string, head []byte) bool {
	if len(head) < minSize {
		return isShortText(head)
	}
	return wasReadable(name, head) && !mayBeLockedArchive(head)
}

func endingOf(name string) string { return strings.ToLower(path.Ext(name)) }

package preview

import (
	"bytes"
	"encoding/binary"
	"io"
)

// exifPrefix precedes the EXIF data in a JPEG file, and sometimes in others.
const exifPrefix = "Exif\x00\x00"

// The EXIF tags that a preview uses.
const (
	tagOrientation     = 0x0112
	tagThumbnailOffset = 0x0201
	tagThumbnailLength = 0x0202
)

// exif is the metadata of a photo. The zero value has none.
type exif struct {
	orientation orientation
	thumbnail   []byte // a JPEG file in the same orientation
}

// readExif is parseExif for a stream.
func readExif(r io.Reader) exif {
	data, err := io.ReadAll(io.LimitReader(r, maxExifBytes))
	if err != nil {
		return exif{}
	}
	return parseExif(data)
}

// parseExif returns the intact parts of EXIF data. Its first directory describes the photo, and the second its thumbnail.
func parseExif(data []byte) exif {
	t := tiff{data: bytes.TrimPrefix(data, []byte(exifPrefix))}
	switch string(t.bytes(0, 4)) {
	case "II*\x00":
		t.order = binary.LittleEndian
	case "MM\x00*":
		t.order = binary.BigEndian
	default:
		return exif{}
	}
	photo, next := t.directory(t.long(4))
	thumbnail, _ := t.directory(next)
	return exif{
		orientation: orientation(photo[tagOrientation]),
		thumbnail:   t.bytes(thumbnail[tagThumbnailOffset], thumbnail[tagThumbnailLength]),
	}
}

// tiff is the container of EXIF data. Reading beyond its end gives zero values.
type tiff struct {
	data  []byte
	order binary.ByteOrder
}

func (t tiff) bytes(offset, length int64) []byte {
	if length == 0 || offset+length > int64(len(t.data)) {
		return nil
	}
	return t.data[offset : offset+length]
}

func (t tiff) short(offset int64) int64 {
	if b := t.bytes(offset, 2); b != nil {
		return int64(t.order.Uint16(b))
	}
	return 0
}

func (t tiff) long(offset int64) int64 {
	if b := t.bytes(offset, 4); b != nil {
		return int64(t.order.Uint32(b))
	}
	return 0
}

// directory returns the integers in a directory by their tags, and the offset of the next one. Offset 0 means none.
func (t tiff) directory(offset int64) (values map[int64]int64, next int64) {
	const entryBytes, typeShort, typeLong = 12, 3, 4
	if offset == 0 {
		return nil, 0
	}
	values = map[int64]int64{}
	end := offset + 2 + entryBytes*t.short(offset)
	for entry := offset + 2; entry < min(end, int64(len(t.data))); entry += entryBytes {
		switch tag := t.short(entry); t.short(entry + 2) {
		case typeShort:
			values[tag] = t.short(entry + 8)
		case typeLong:
			values[tag] = t.long(entry + 8)
		}
	}
	return values, t.long(end)
}

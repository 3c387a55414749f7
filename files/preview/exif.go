package preview

import (
	"bytes"

	"github.com/bep/imagemeta"
)

// exif is the metadata of a photo. The zero value has none.
type exif struct {
	orientation orientation
	thumbnail   []byte // a JPEG file in the same orientation
}

// readExif returns the intact parts of the EXIF data in the start of a file. Its first directory describes the photo, and the
// second its thumbnail.
func readExif(start []byte, format imagemeta.ImageFormat) exif {
	numbers := map[string]int64{}
	// The tags before an error are still of use, and a picture needs none.
	_, _ = imagemeta.Decode(imagemeta.Options{
		R: bytes.NewReader(start), ImageFormat: format, Sources: imagemeta.EXIF,
		LimitTagSize:    4, // single numbers only; a list of directories could take long to follow
		ShouldHandleTag: func(imagemeta.TagInfo) bool { return true },
		HandleTag: func(tag imagemeta.TagInfo) error {
			switch value := tag.Value.(type) {
			case uint16:
				numbers[tag.Namespace+" "+tag.Tag] = int64(value)
			case uint32:
				numbers[tag.Namespace+" "+tag.Tag] = int64(value)
			}
			return nil
		},
	})
	found := exif{orientation: orientation(numbers["IFD0 Orientation"])}
	offset := numbers["IFD1 ThumbnailOffset"]
	if end := offset + numbers["IFD1 ThumbnailLength"]; end <= int64(len(start)) {
		found.thumbnail = start[offset:end]
	}
	return found
}

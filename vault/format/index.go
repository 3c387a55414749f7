package format

import "fmt"

// MaxIndexSize is the largest index file, in bytes, both as stored and as JSON. restic's stay below a quarter of it.
const MaxIndexSize = 128 << 20

// Index is the content of an index file.
type Index struct {
	Packs []Pack `json:"packs"`
}

// Pack lists the blobs of a pack.
type Pack struct {
	ID    ID      `json:"id"`
	Blobs []Entry `json:"blobs"`
}

// Size returns the length of the pack file.
func (p Pack) Size() int64 {
	size := int64(EmptyPackSize)
	for _, e := range p.Blobs {
		size += e.PackedSize()
	}
	return size
}

// EncodeIndex returns an index file.
func (c *Codec) EncodeIndex(index Index) ([]byte, error) {
	content, err := sealFile(c, index, MaxIndexSize)
	if err != nil {
		return nil, fmt.Errorf("encode index: %w", err)
	}
	return content, nil
}

// DecodeIndex decodes an index file. It overwrites content.
func (c *Codec) DecodeIndex(content []byte) (Index, error) {
	index, err := openFile[Index](c, content, MaxIndexSize)
	if err != nil {
		return Index{}, err
	}
	for _, pack := range index.Packs {
		for _, e := range pack.Blobs {
			if err := e.validate(); err != nil {
				return Index{}, err
			}
		}
	}
	return index, nil
}

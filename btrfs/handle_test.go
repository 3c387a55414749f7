package btrfs

import (
	"encoding/binary"
	"slices"
	"testing"
)

func TestSubvolumeIDs_OmitsDuplicates(t *testing.T) {
	var item []byte
	for _, id := range []uint64{256, 300, 256, 257, 257} {
		item = binary.LittleEndian.AppendUint64(item, id)
	}
	if got, want := subvolumeIDs(item), []uint64{256, 300, 257}; !slices.Equal(got, want) {
		t.Errorf("subvolumeIDs() = %v, want %v", got, want)
	}
}

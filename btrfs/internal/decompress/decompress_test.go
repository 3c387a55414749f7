package decompress

import "testing"

func FuzzDecoderStaysInBounds(f *testing.F) {
	f.Add([]byte{11, 0, 0, 0, 3, 0, 0, 0, 0x11, 0, 0}, uint8(compressionLZO4K))
	f.Add([]byte{16, 0, 0, 0, 8, 0, 0, 0, 0x15, 'a', 'b', 'c', 'd', 0x11, 0, 0}, uint8(compressionLZO4K))
	f.Add([]byte{0x28, 0xb5, 0x2f, 0xfd}, uint8(compressionZstd))
	f.Add([]byte{0x78, 0x9c}, uint8(compressionZlib))
	f.Fuzz(func(t *testing.T, src []byte, compression uint8) {
		var d Decoder
		defer d.Close()
		dst := make([]byte, 8192)
		if n, err := d.decompress(dst, src, uint32(compression%8)); n < 0 || n > len(dst) {
			t.Errorf("decompress: %d, %v", n, err)
		}
	})
}

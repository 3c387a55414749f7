// Package property names the extended attributes that hold a file's compression property.
package property

const (
	// Compression is the attribute that btrfs acts on.
	Compression = "btrfs.compression"

	// SavedCompression preserves the property on a received file without checksums, for which btrfs
	// refuses it. Receiving and verification treat both names as the same attribute, so the property
	// takes effect again when the file is sent to a pool that accepts it.
	SavedCompression = "trusted.btrmesh.compression"
)

// Canonical returns Compression for SavedCompression, and any other name unchanged.
func Canonical(name string) string {
	if name == SavedCompression {
		return Compression
	}
	return name
}

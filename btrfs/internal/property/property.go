// Package property names the extended attributes that hold a file's compression property and the inode flags of a copy.
package property

const (
	// Compression is the attribute that btrfs acts on.
	Compression = "btrfs.compression"

	// SavedCompression preserves the property on a received file without checksums, for which btrfs
	// refuses it. Receiving and verification treat both names as the same attribute, so the property
	// takes effect again when the file is sent to a pool that accepts it.
	SavedCompression = "trusted.btrmesh.compression"

	// SavedFlags holds the flags of chattr(1) that the original of a file has, as their letters.
	SavedFlags = "trusted.btrmesh.flags"
	// HasSavedFlags is on the top directory of a subvolume in which any file may have SavedFlags.
	HasSavedFlags = "trusted.btrmesh.has_flags"
)

// IsAboutFlags reports whether an attribute only stands in for inode flags, and is thus no part of a file's content.
func IsAboutFlags(name string) bool { return name == SavedFlags || name == HasSavedFlags }

// Canonical returns Compression for SavedCompression, and any other name unchanged.
func Canonical(name string) string {
	if name == SavedCompression {
		return Compression
	}
	return name
}

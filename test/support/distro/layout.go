// Package distro gives a test daemon the btrfs system disk of a Linux distribution, and models how Rockstor 5.1.0 manages
// its data pools. It needs root and a private mount namespace.
package distro

// Layout is the system disk that an installer creates.
type Layout struct {
	Label string
	// Root is the subvolume at "/", by its path from the top level.
	Root string
	// Origin is the subvolume that Root is a snapshot of, if any. Root is then the default subvolume.
	Origin     string
	Subvolumes []Subvolume // outer ones first
	Dirs       []string    // that the packages install
}

// Subvolume is a subvolume other than the root.
type Subvolume struct {
	Path      string // from the top level
	MountedAt string // empty if it is only nested
}

// The layouts.
var (
	// Rockstor is openSUSE as Rockstor's installer sets it up.
	Rockstor = Layout{
		Label: "ROOT", Root: OpenSUSE.Root, Origin: OpenSUSE.Origin, Subvolumes: OpenSUSE.Subvolumes, Dirs: []string{"/opt/rockstor"},
	}
	OpenSUSE = Layout{Root: "@/.snapshots/1/snapshot", Origin: "@", Subvolumes: []Subvolume{
		{"@/.snapshots", "/.snapshots"},
		{"@/boot/grub2/i386-pc", "/boot/grub2/i386-pc"},
		{"@/boot/grub2/x86_64-efi", "/boot/grub2/x86_64-efi"},
		{"@/home", "/home"},
		{"@/opt", "/opt"},
		{"@/root", "/root"},
		{"@/srv", "/srv"},
		{"@/tmp", "/tmp"},
		{"@/usr/local", "/usr/local"},
		{"@/var", "/var"},
		{"@/var/lib/machines", ""},
	}}
	Fedora = Layout{Label: "fedora", Root: "root", Subvolumes: []Subvolume{{"home", "/home"}, {"root/var/lib/machines", ""}}}
	Ubuntu = Layout{Root: "@", Subvolumes: []Subvolume{{"@home", "/home"}, {"@/var/lib/portables", ""}}}
)

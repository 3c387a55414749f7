package recovery

import (
	"strings"

	"btrmesh/btrfs"
)

// Rockstor takes a btrfs snapshot for a share only while it is writable and at the top of its pool. Every restored
// subvolume is a btrfs snapshot, because that keeps the next run incremental. So plans warn where Rockstor differs.

// systemPrefix begins the names of the subvolumes on the system disk of Rockstor and openSUSE, such as @/home.
const systemPrefix = "@/"

func isAtTop(name string) bool { return !strings.Contains(strings.TrimPrefix(name, systemPrefix), "/") }

// createNotices warns if Rockstor will mistake the subvolume that a restore creates under a name.
func (svc *Service) createNotices(name string) []Notice {
	if !svc.Rockstor || isAtTop(name) {
		return nil
	}
	return []Notice{{Kind: RockstorSeesSnapshot, Names: []string{name}}}
}

// FreezeNotices warns if Rockstor will forget a share once it is read-only.
func (svc *Service) FreezeNotices(s btrfs.Share) []Notice {
	if !svc.Rockstor || s.ReadOnly || s.MadeFrom.IsZero() || !isAtTop(s.Name) {
		return nil
	}
	return []Notice{{Kind: RockstorForgets, Names: []string{s.Name}}}
}

// standInName returns the name that a share gets in a failover. A data pool has no "@", so @/home becomes @home.
// Rockstor allows only one share called home.
func (o *order) standInName() string {
	rest, isOfSystemDisk := strings.CutPrefix(o.As, systemPrefix)
	if !isOfSystemDisk || checkParent(o.pool, o.As) == nil {
		return o.As
	}
	return "@" + strings.ReplaceAll(rest, "/", "-")
}

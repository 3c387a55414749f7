//go:build root

package failover

import (
	"testing"

	"btrmesh/test/support/lab"
)

// On Rockstor, a part with a space in its name is restored without a parent in btrfs.
//
//test:full
func TestRockstor_PlainPartReturnsAfterASecondFailover(t *testing.T) {
	t.Parallel()
	const part = "photos/My VMs"
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	startRockstor(a)
	startRockstor(b)
	a.MakeShares("photos", "photos/raw", part)
	lab.Pair(a, b)
	a.Must("protect")
	a.Must("sync")
	for _, version := range []string{"2", "3"} {
		a.Must("handover", "--all", "--to", "nas-b")
		b.Must("failover", "--all", "--from", "nas-a", "--yes")
		b.Stamp(version, part)
		b.Must("handover", "--all", "--to", "nas-a")
		a.Must("failback", "--all", "--from", "nas-b", "--yes")
		a.WantInPool(part+"/version", part+" "+version)

		b.InPool(`find photos -type d -inum 256 -exec btrfs property set -ts {} ro false \;`)
		b.InPool(`find photos -depth -type d -inum 256 -exec btrfs subvolume delete {} +`)
		for _, name := range []string{"photos", "photos/raw", part} {
			a.Must("replica", "delete", name+"@nas-b", "--yes")
		}
	}
}

//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"testing"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

// Most kernels mount only sectors of 4 KiB, so the applier is told that the pool has larger ones.
func TestClone_CopiesOnlyEdgesOfLargeSectors(t *testing.T) {
	const kib = 1 << 10
	dir := btrfstest.NewPool(t, btrfstest.PoolOptions{}).Path()
	data := make([]byte, 1024*kib+100)
	_, err := rand.NewChaCha8([32]byte{}).Read(data)
	must(t, errors.Join(err, os.WriteFile(dir+"/old", data, 0o600)))
	root, err := os.Open(dir)
	must(t, err)
	defer func() { must(t, root.Close()) }()
	for _, c := range []struct{ sector, from, to, length, wantCopied uint64 }{
		{64 * kib, 4 * kib, 4 * kib, 1000 * kib, (60 + 44) * kib},
		{16 * kib, 4 * kib, 36 * kib, 1000 * kib, (12 + 12) * kib},
		{64 * kib, 8 * kib, 8 * kib, 1016*kib + 100, 56 * kib}, // up to the end of the file
		{64 * kib, 4 * kib, 4 * kib, 100 * kib, 100 * kib},     // no whole sector
		{64 * kib, 0, 4 * kib, 512 * kib, 512 * kib},           // moved by a part of a sector
	} {
		must(t, os.WriteFile(dir+"/new", nil, 0o600))
		copied, err := receive.CloneWithSectors(root, c.sector, &sendstream.Command{
			Type: sendstream.CmdClone, Path: []byte("new"), FileOffset: c.to,
			ClonePath: []byte("old"), CloneOffset: c.from, CloneLen: c.length,
		})
		must(t, err)
		got, err := os.ReadFile(dir + "/new")
		must(t, err)
		if same := bytes.Equal(got, append(make([]byte, c.to), data[c.from:][:c.length]...)); !same || copied != c.wantCopied {
			t.Errorf("%+v: copied %d bytes; the content is right: %t", c, copied, same)
		}
	}
}

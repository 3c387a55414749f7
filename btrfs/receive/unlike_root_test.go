//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

// Every source sends the same history to every target. A copy that is sent back from there equals
// the original, including the properties that the target could not apply.
//
//test:long
func TestReceive_UnlikePools(t *testing.T) {
	mounts := []string{"defaults", "nodatacow", "nodatasum", "compress=zlib", "compress-force=lzo", "noacl,max_inline=0,autodefrag"}
	targets := map[string]*btrfs.Pool{}
	for _, options := range mounts {
		targets[options] = btrfstest.NewPool(t, btrfstest.PoolOptions{Mount: options})
	}
	for _, flag := range []string{"+C", "+c"} {
		targets[flag] = btrfstest.NewPool(t, btrfstest.PoolOptions{})
		runTool(t, "chattr", flag, targets[flag].Path())
	}
	for i, options := range mounts {
		t.Run("from "+options, func(t *testing.T) {
			s := newSite(t, btrfstest.PoolOptions{Mount: options}, btrfstest.PoolOptions{})
			s.id = fmt.Sprint(i, sourceID)
			history := propertyHistory(t, s)
			home := receive.NewTarget(s.pool, discard())
			for name, pool := range targets {
				t.Run("to "+name, func(t *testing.T) {
					s.pool, s.target = pool, receive.NewTarget(pool, discard())
					var parent btrfs.Snapshot
					var previous receive.Received
					for _, snap := range history {
						spec := s.spec(snap, parent)
						got := s.receive(t, formatV2, snap, parent)
						var stream bytes.Buffer
						_, err := btrfstest.Send(t.Context(), pool, &stream, btrfs.SendRequest{Snapshot: got.UUID, Parent: previous.UUID})
						must(t, err)
						var first sendstream.Command
						must(t, sendstream.NewReader(bytes.NewReader(stream.Bytes()), sendstream.Limits{}).Next(&first))
						spec.Share, spec.CTransID = name, first.CTransID
						_, err = home.Receive(t.Context(), spec, &stream)
						must(t, err)
						back, _, err := home.Find(t.Context(), s.id, name)
						must(t, err)
						wantSame(t, s.at(snap), latestOf(t, back))
						parent, previous = snap, got
					}
				})
			}
		})
	}
}

// propertyHistory returns snapshots in which files have, gain and lose properties, and share extents
// with files that have other properties.
func propertyHistory(t *testing.T, s *site) (history []btrfs.Snapshot) {
	t.Helper()
	const property = "btrfs.compression"
	ifAllowed := func(err error) { // the source refuses some combinations itself
		if !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.ENODATA) {
			must(t, err)
		}
	}
	text := bytes.Repeat([]byte("0123456789"), 2001)
	netRaw := append([]byte{1, 0, 0, 2, 0, 0x20}, make([]byte, 14)...) // struct vfs_cap_data
	kinds := []string{"plain", "nocow", "zstd", "none"}
	for _, kind := range kinds {
		dir := filepath.Join(s.dir(), kind)
		must(t, os.Mkdir(dir, 0o755))
		switch kind {
		case "nocow":
			runTool(t, "chattr", "+C", dir)
		case "zstd", "none":
			ifAllowed(unix.Setxattr(dir, property, []byte(kind), 0))
		}
		for name, size := range map[string]int{"empty": 0, "inline": 500, "large": len(text), "sparse": 5000} {
			must(t, os.WriteFile(filepath.Join(dir, name), text[:size], 0o644))
		}
		must(t, os.Truncate(dir+"/sparse", 1<<16))
		must(t, os.Link(dir+"/large", dir+"/link"))
		must(t, unix.Chmod(dir+"/large", 0o6755))
		must(t, unix.Setxattr(dir+"/large", "security.capability", netRaw, 0))
	}
	reflinks := func(prefix string) {
		for _, from := range kinds {
			for _, to := range kinds {
				runTool(t, "cp", "--reflink=auto", filepath.Join(s.dir(), from, "large"), filepath.Join(s.dir(), to, prefix+from))
			}
		}
	}
	all, err := filepath.Glob(s.dir() + "/*/*")
	must(t, err)
	reflinks("first-")
	history = append(history, s.snapshot(t))

	for _, path := range all {
		ifAllowed(unix.Setxattr(path, property, []byte("lzo"), 0))
		ifAllowed(unix.Setxattr(filepath.Dir(path), property, []byte("zlib"), 0))
	}
	reflinks("second-")
	history = append(history, s.snapshot(t))

	for _, path := range all {
		ifAllowed(unix.Removexattr(path, property))
		must(t, os.WriteFile(path, text[1:9000], 0o644))
	}
	return append(history, s.snapshot(t))
}

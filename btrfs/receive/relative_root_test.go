//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

// clone returns a new share that is a snapshot of the site's.
func (s *site) clone(t *testing.T, name string) btrfs.Share {
	t.Helper()
	runTool(t, "btrfs", "subvolume", "snapshot", s.dir(), s.source.Path()+"/"+name)
	share, err := s.source.Share(t.Context(), name)
	must(t, err)
	return share
}

// firstCopy snapshots a share and receives it as a new replica, which builds on relative unless that is nil.
func (s *site) firstCopy(t *testing.T, share btrfs.Share, relative *receive.Received) (got receive.Received, asParent bool, err error) {
	t.Helper()
	snap, err := s.source.Snapshot(t.Context(), share, share.Name, s.now)
	must(t, err)
	spec := s.spec(snap, btrfs.Snapshot{})
	spec.Share, spec.Relative = share.Name, relative
	request := btrfs.SendRequest{Snapshot: snap.UUID, Version: 2, Compressed: true, Nested: true}
	if relative != nil {
		ancestry, err := s.source.Ancestry(t.Context())
		must(t, err)
		kinship, related := ancestry.Kinship(share.UUID, relative.Snapshot)
		if !related {
			t.Fatalf("%s is not related to %s", share.Name, relative.Share)
		}
		asParent, err = s.source.CanBeParent(t.Context(), snap.UUID, relative.Snapshot, kinship.Forked)
		must(t, err)
		if asParent {
			request.Parent, request.Forked, request.Delta = relative.Snapshot, kinship.Forked, new(btrfs.DeltaReport)
		} else {
			request.CloneSource = relative.Snapshot
		}
		spec.Parent, spec.CloneSource = request.Parent, request.CloneSource
	}
	var stream bytes.Buffer
	_, err = btrfstest.Send(t.Context(), s.source, &stream, request)
	must(t, err)
	if got, err = s.target.Receive(t.Context(), spec, &stream); err == nil && relative != nil {
		wantSame(t, s.at(snap), s.replicaData(share.Name))
	}
	return got, asParent, err
}

func (s *site) replicaData(share string) string {
	return fmt.Sprintf("%s/.btrmesh/replicas/%s/%s/latest/", s.pool.Path(), sourceName, share)
}

//test:full
func TestRelative_RandomSiblingsArriveIdentical(t *testing.T) {
	s := newSite(t, compressed("zstd"), btrfstest.PoolOptions{})
	must(t, btrfstest.Mutate(s.dir(), 1, 150))
	parents := 0
	for seed := range uint64(6) {
		a, b := s.clone(t, fmt.Sprint("a", seed)), s.clone(t, fmt.Sprint("b", seed))
		ops := []int{5, 15, 60}[seed%3]
		must(t, btrfstest.Mutate(a.Path, 2*seed, ops))
		if seed%4 == 0 { // otherwise the two create their inodes in one transaction
			runTool(t, "btrfs", "subvolume", "create", a.Path+"/nested")
			must(t, s.source.SyncFS())
		}
		must(t, btrfstest.Mutate(b.Path, 2*seed+1, ops))
		first, _, err := s.firstCopy(t, a, nil)
		must(t, err)
		_, asParent, err := s.firstCopy(t, b, &first)
		must(t, err)
		if asParent {
			parents++
		}
	}
	if parents == 0 {
		t.Error("no sibling was a parent")
	}
}

// With the sibling as the parent, the kernel would send neither difference.
func TestRelative_SimultaneousChangesArrive(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	s.shell(t, "echo image >hostname")
	for name, change := range map[string]func(btrfs.Share) error{
		"link": func(share btrfs.Share) error { return os.Symlink(share.Name, share.Path+"/link") },
		"file": func(share btrfs.Share) error { return os.WriteFile(share.Path+"/hostname", []byte(share.Name), 0o600) },
	} {
		a, b := s.clone(t, name+"-a"), s.clone(t, name+"-b")
		must(t, errors.Join(change(a), change(b)))
		first, _, err := s.firstCopy(t, a, nil)
		must(t, err)
		_, _, err = s.firstCopy(t, b, &first)
		must(t, err)
	}
}

func TestRelative_UnknownDamageIsNotInherited(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	s.shell(t, "seq 99999 >file")
	clone := s.clone(t, "clone")
	image, _, err := s.firstCopy(t, s.share, nil)
	must(t, err)
	btrfstest.CorruptAt(t, s.pool, s.latest(t)+"/file", 300_000)
	if _, _, err := s.firstCopy(t, clone, &image); !errors.Is(err, unix.EIO) {
		t.Errorf("got %v, want EIO", err)
	}
	if _, found, err := s.target.Find(t.Context(), sourceID, "clone"); found || err != nil {
		t.Errorf("the damaged copy was committed: %t, %v", found, err)
	}
	s.wantNothingStaged(t)
}

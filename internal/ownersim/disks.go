package ownersim

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// Every share has two files. Each write replaces the label. The payload never
// changes, so damage to it survives incremental runs.
const (
	labelFile   = "label"
	payloadFile = "payload"
	labelFormat = "family %6d version %6d"
)

// content identifies the data in a subvolume. A new share starts a family, which
// its copies, restores and rollbacks inherit. No two writes have the same version.
type content struct{ family, version int }

func (c content) label() []byte { return fmt.Appendf(nil, labelFormat, c.family, c.version) }

func (c content) payload() []byte {
	return bytes.Repeat(fmt.Appendf(nil, "payload %7d\n", c.family), 256)
}

// volume is a subvolume on a disk.
type volume struct {
	btrfstest.Dumped
	content
	on      *node
	corrupt bool
}

func (v volume) isShare() bool { return !strings.HasPrefix(v.Path, btrfs.DirName+"/") }

// good reports whether the data of v can be trusted.
func (v volume) good() bool { return !v.corrupt && (v.ReadOnly || v.isShare()) }

func (v volume) snapshotName() string { return path.Base(strings.TrimSuffix(v.Path, "/data")) }

func (v volume) String() string {
	return fmt.Sprintf("%s:%s (%.4s, data %d.%d, of %.4s, good %t, held by %v)",
		v.on.Name(), v.Path, v.UUID, v.family, v.version, v.ShareUUID, v.good(), v.Tasks)
}

// volumes lists subvolumes. Those of one disk are in the order of their creation.
type volumes []volume

func (vs volumes) String() string {
	var b strings.Builder
	for _, v := range vs {
		fmt.Fprintln(&b, v)
	}
	return b.String()
}

func (vs volumes) find(id btrfs.UUID) (volume, bool) {
	return last(filter(vs, func(v volume) bool { return v.UUID == id }))
}

func (vs volumes) shares(n *node) volumes {
	return filter(vs, func(v volume) bool { return v.on == n && v.isShare() })
}

func (vs volumes) share(n *node, name string) (volume, bool) {
	return last(filter(vs, func(v volume) bool { return v.on == n && v.Path == name }))
}

func (vs volumes) replica(n *node, name string) volumes {
	return filter(vs, func(v volume) bool { return v.on == n && v.Replica == name })
}

func (vs volumes) heldBy(n *node, task string) volumes {
	return filter(vs, func(v volume) bool { return v.on == n && slices.Contains(v.Tasks, task) })
}

// heads returns the newest snapshot of every replica.
func (vs volumes) heads() (heads volumes) {
	for i, v := range vs {
		if v.Replica != "" && len(vs[i+1:].replica(v.on, v.Replica)) == 0 {
			heads = append(heads, v)
		}
	}
	return heads
}

func (s *sim) replicaOf(t control.Task) volumes { return s.disks.replica(s.node(t.Target), t.Replica) }

func sameVolumes(a, b volumes) bool {
	return slices.EqualFunc(a, b, func(a, b volume) bool { return a.UUID == b.UUID })
}

// read returns the subvolumes on all disks at one moment.
func (s *sim) read() volumes {
	for previous := s.disks; ; {
		var all volumes
		for _, n := range filter(s.nodes, func(n *node) bool { return !n.lost }) {
			all = append(all, s.readDisk(n)...)
		}
		if sameVolumes(all, previous) {
			return all
		}
		previous = all
	}
}

func (s *sim) readDisk(n *node) (list volumes) {
	dump, err := n.Disk().Dump()
	s.must(err)
	for _, d := range dump {
		v := volume{Dumped: d, on: n, corrupt: d.Files[payloadFile] == btrfstest.Unreadable}
		_, err := fmt.Sscanf(d.Files[labelFile], labelFormat, &v.family, &v.version)
		if err != nil || len(d.Files) != 2 || (!v.corrupt && d.Files[payloadFile] != string(v.payload())) {
			s.fail("%s is incomplete: %.40q", v, d.Files)
		}
		list = append(list, v)
	}
	slices.SortFunc(list, func(a, b volume) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// record notes that a share has a new content from now on.
func (s *sim) record(share btrfs.UUID, c content) {
	if s.history[share] == nil {
		s.history[share] = map[content]time.Time{}
	} else {
		s.history[share][s.contents[share]] = time.Now()
	}
	s.history[share][c], s.contents[share] = time.Time{}, c
}

// inTransit reports whether v was sent back to its source for a restore.
func (v volume) inTransit() bool { return strings.Contains(v.Replica, "@"+v.on.Name()+"@") }

package lab

import (
	"path/filepath"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
)

func (f *FileLab) CorruptReplica(name string, offset uint64) {
	f.Tb.Helper()
	btrfstest.CorruptAt(f.Tb, f.B.Pool, filepath.Join(f.B.Newest("nas-a", "photos"), name), offset)
}

// FileLab replicates photos from a to b. The source keeps only its newest snapshot.
type FileLab struct {
	Tb    testing.TB
	A, B  *Appliance
	Share string
	added bool
}

func NewFileLab(tb testing.TB, size int64) *FileLab {
	tb.Helper()
	l := NewWithPoolSize(tb, size, "nas-a", "nas-b")
	f := &FileLab{Tb: tb, A: l.Nodes[0], B: l.Nodes[1], Share: l.Nodes[0].Share("photos")}
	f.A.Start()
	f.B.Start()
	Pair(f.A, f.B)
	return f
}

// Shell runs a script in the share.
func (f *FileLab) Shell(script string) {
	f.Tb.Helper()
	MustRun(f.Tb, "bash", "-ec", `cd "$0"; `+script, f.Share)
}

// Commit runs a script, replicates the result and returns the name of the snapshot.
func (f *FileLab) Commit(script string) string {
	f.Tb.Helper()
	f.Shell(script)
	if !f.added {
		f.added = true
		f.A.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600", "--recursive=false",
			"--keep-source", "1", "--keep-target", "last=1000")
	}
	f.A.Must("task", "run", "photos-nas-b", "--wait")
	return Items[control.Snapshot](f.B, "snapshot", "list", "photos@nas-a")[0].Name
}

func (f *FileLab) WantText(name, want string) {
	f.Tb.Helper()
	if got := ReadText(f.Tb, filepath.Join(f.Share, name)); got != want {
		f.Tb.Errorf("%s contains %.80q, want %.80q", name, got, want)
	}
}

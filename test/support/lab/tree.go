package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

// Tree is a share with two levels of nested subvolumes.
var Tree = []string{"photos", "photos/raw", "photos/raw/2026"}

// Stamp writes a version into a file of each share.
func (a *Appliance) Stamp(version string, shares ...string) {
	a.T.Helper()
	for _, share := range shares {
		if err := os.WriteFile(filepath.Join(a.Pool.Path(), share, "version"), []byte(share+" "+version), 0o640); err != nil {
			a.T.Fatal(err)
		}
	}
}

func (a *Appliance) MakeShares(names ...string) {
	a.T.Helper()
	for _, name := range names {
		MustRun(a.T, "btrfs", "-q", "subvolume", "create", filepath.Join(a.Pool.Path(), name))
	}
	a.Stamp("1", names...)
}

// WantSameTree compares a share of a with the share photos of original, including nested subvolumes.
func (a *Appliance) WantSameTree(share string, original *Appliance) {
	a.T.Helper()
	MustRun(a.T, "diff", "-r", filepath.Join(a.Pool.Path(), share), filepath.Join(original.Pool.Path(), "photos"))
	MustRun(a.T, "btrfs", "-q", "subvolume", "show", filepath.Join(a.Pool.Path(), share, "raw/2026"))
}

// RunAll runs every enabled task until none has anything left to send.
func (a *Appliance) RunAll() {
	a.T.Helper()
	for range 2 { // the run of one member of a set gives the others a snapshot
		for _, t := range Items[control.Task](a, "task", "list", "--enabled") {
			a.Must("task", "run", t.Name, "--wait")
		}
	}
}

func (l *Lab) WaitForPolicy(a *Appliance, shares int) {
	l.T.Helper()
	l.WaitFor("every share has its copies", func() string {
		p := Items[control.Policy](a, "policy", "list")[0]
		if len(p.Selected) != shares || p.Selected[0].Copies != p.Copies {
			time.Sleep(time.Second)
			return fmt.Sprint(p.Selected)
		}
		return ""
	})
}

// NewTreeLab replicates the tree from nas-a to nas-b.
func NewTreeLab(t *testing.T, appliances int) (l *Lab, a, b *Appliance) {
	t.Helper()
	l = NewMesh(t, appliances)
	a, b = l.Nodes[0], l.Nodes[1]
	a.MakeShares(Tree...)
	a.Must("policy", "add", "photos-nas-b", "--share", "tank:photos", "--to", "nas-b", "--every", "1h", "--keep-target", "2")
	a.RunAll()
	return l, a, b
}

func (a *Appliance) SnapshotNames(replica string) (names []string) {
	for _, s := range Items[control.Snapshot](a, "snapshot", "list", replica) {
		names = append(names, s.Name)
	}
	return names
}

// These tests cover the data that releases since eca60df keep in their pools. They use only commands and file
// contents, so they do not depend on how this version stores it.

// NestedSet is a share with a nested subvolume.
var NestedSet = []string{"photos", "photos/raw"}

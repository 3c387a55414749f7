package meshtest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"btrmesh/mesh/core/control"
)

// WantHolds checks which tasks hold each snapshot on m, oldest first.
func (m *Member) WantHolds(want ...[]string) {
	m.T.Helper()
	var got [][]string
	for _, s := range m.SnapshotsOf() {
		got = append(got, s.Tasks)
	}
	if !slices.EqualFunc(got, want, slices.Equal) {
		m.T.Errorf("snapshots on %s are held by %q, want %q", m.Name, got, want)
	}
}

// EraseReplicas deletes all replicas without the daemon's knowledge.
func (m *Member) EraseReplicas() {
	m.T.Helper()
	all, err := m.Fake.Replicas(m.Ctx())
	m.Check(err)
	for _, r := range all {
		m.Check(m.Fake.DeleteAll(m.Ctx(), r))
	}
}

// KeptBy summarises the snapshot list of a share or replica.
func (m *Member) KeptBy(share string) string {
	m.T.Helper()
	list, err := m.Snapshots(m.Ctx(), control.ListSnapshots{Share: share})
	m.Check(err)
	var lines []string
	for _, snap := range list {
		var copies []string
		for _, c := range snap.Copies {
			copies = append(copies, c.Appliance+": "+strings.Join(c.KeptBy, ", "))
		}
		lines = append(lines, strings.Join(copies, "; "))
	}
	return strings.Join(lines, " | ")
}

func (m *Member) WantKeptBy(share, want string) {
	m.T.Helper()
	if got := m.KeptBy(share); got != want {
		m.T.Errorf("snapshots of %s:\n got %s\nwant %s", share, got, want)
	}
}

func (m *Member) Pin(share string, seconds int64) string {
	m.T.Helper()
	pinned, err := m.PinSnapshot(m.Ctx(), control.PinSnapshot{Share: share, Snapshot: "latest", ForSeconds: seconds})
	m.Check(err)
	return pinned.Snapshots[0]
}

// WantKept checks how many snapshots are on either side.
func WantKept(source, target *Member, here, there int) {
	source.T.Helper()
	if h, th := len(source.SnapshotsOf()), len(target.Committed(source, "photos")); h != here || th != there {
		source.T.Errorf("%d snapshots on the source, %d on the target, want %d and %d", h, th, here, there)
	}
}

// DamageReplica makes a verification on m find that a file differs.
func (m *Member) DamageReplica(file string) {
	m.T.Helper()
	m.Volume.CorruptReads(Overwrite(file))
	defer m.Volume.CorruptReads(nil)
	if end := m.VerifyOne(control.Verify{}); end.Error == nil {
		m.T.Fatal("the verification found no damage")
	}
}

// MustDeleteSnapshots deletes all source snapshots on m.
func (m *Member) MustDeleteSnapshots() {
	m.T.Helper()
	for _, s := range m.SnapshotsOf() {
		if err := m.Fake.ReleaseSnapshot(m.Ctx(), s, s.Tasks[0]); err != nil {
			m.T.Fatal(err)
		}
	}
}

// TryVerify returns the end of a verification.
func (m *Member) TryVerify(req control.Verify) (end control.Verified) {
	m.T.Helper()
	if err := m.Verify(m.Ctx(), req, func(v control.Verified) error { end = v; return nil }); err != nil {
		m.T.Fatal(err)
	}
	if end.EndedAt.IsZero() {
		m.T.Errorf("the operation has no end time: %+v", end)
	}
	return end
}

// VerifyOne verifies a replica on m, by default that of "photos", and returns the end of the operation with its result.
func (m *Member) VerifyOne(req control.Verify) control.Operation {
	m.T.Helper()
	req.Share = cmp.Or(req.Share, "photos@nas-a")
	end := m.TryVerify(req)
	if len(end.Copies) > 0 {
		end.Verified = end.Copies[0].Verified
	}
	return end.Operation
}

// CorruptReads sets a function that modifies each snapshot before it is read.
func (v *Volume) CorruptReads(how func(dir string) error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.corrupt = how
}

func Overwrite(path string) func(string) error {
	return func(dir string) error { return os.WriteFile(filepath.Join(dir, path), []byte("?"), 0o600) }
}

func (m *Member) WantEnd(end control.Operation, code string, names ...string) {
	m.T.Helper()
	if end.Error == nil || end.Error.Code != code {
		m.T.Fatalf("the operation ended with %+v, want %s", end.Error, code)
	}
	for _, name := range names {
		if text := fmt.Sprint(end.Error.Msg, end.Error.Facts); !strings.Contains(text, name) {
			m.T.Errorf("the error does not name %s: %s", name, text)
		}
	}
}

var SnapshotName = regexp.MustCompile(`\d{8}T[\d.]+Z`)

package restore

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func takeVaultOver(m *meshtest.Member, v meshtest.Vault) {
	_, err := m.AddVault(m.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
	m.Check(err)
}

// withLateHolder runs test after nas-c has recovered photos from a vault. nas-b has newer work, and is not paired with it.
func withLateHolder(t *testing.T, test func(b, c *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("photos/raw", map[string]string{"two": "good"})
		a.MustProtect(meshtest.HourlyTo("nas-b"))
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		time.Sleep(2 * time.Minute)
		a.Write("photos", map[string]string{"newest": "only on nas-b"})
		a.Write("photos/raw", map[string]string{"newest": "only on nas-b"})
		a.Trigger("photos-nas-b", false)
		time.Sleep(time.Minute)
		a.Halt()
		takeVaultOver(c, v)
		c.MustRecover(everything)
		f.Advance(10 * time.Minute)
		test(b, c)
	})
}

func wantText(m *meshtest.Member, got any, parts ...string) {
	m.T.Helper()
	for _, part := range parts {
		if text := fmt.Sprint(got); !strings.Contains(text, part) {
			m.T.Errorf("%q is missing in %s", part, text)
		}
	}
}

//test:full
func TestSuccessor_NamesAHolderThatItHasNeverMet(t *testing.T) {
	withLateHolder(t, func(_, c *meshtest.Member) { wantText(c, c.ConditionsOf("place.former"), "nas-b, the target of task") })
}

//test:full
func TestSuccessor_TaskAddedByHandContinuesTheInheritedReplica(t *testing.T) {
	withLateHolder(t, func(b, c *meshtest.Member) {
		b.Admit(c)
		b.Replace("nas-a", c)
		time.Sleep(time.Minute)
		name := c.Add("photos", b, 3600)
		b.Cluster.Advance(10 * time.Minute)
		c.MustRecover(everything)
		b.Cluster.Advance(10 * time.Minute)
		if replicas, err := b.Fake.Replicas(b.Ctx()); err != nil || len(replicas) != 2 {
			b.T.Errorf("nas-b has %d replicas, want those of the share and its part: %v", len(replicas), err)
		}
		wantIncremental(c, b, name)
		c.WantFile(restoreNewerWork(c), "newest", "only on nas-b")
	})
}

// restoreNewerWork pastes the first hint of status, and returns the name of the new share.
func restoreNewerWork(m *meshtest.Member) string {
	m.T.Helper()
	warnings := m.Overview().Warnings
	hint := regexp.MustCompile(`restore (\S+) --at (\S+) --as (\S+)`).FindStringSubmatch(warnings[0].Hints[0].String())
	if hint == nil {
		m.T.Fatalf("the warnings are %+v", warnings)
	}
	m.Check(m.RestoreAs(control.RestoreShare{Share: hint[1], At: hint[2], As: hint[3]}))
	return hint[3]
}

//test:full
func TestSuccessor_NewerWorkIsOfferedUntilItIsRestored(t *testing.T) {
	withLateHolder(t, func(b, c *meshtest.Member) {
		b.Admit(c)
		b.Replace("nas-a", c)
		time.Sleep(time.Minute)
		c.MustRecover(everything)
		b.Cluster.Advance(10 * time.Minute)
		restored := restoreNewerWork(c)
		c.WantFile(restored+"/raw", "newest", "only on nas-b")
		time.Sleep(time.Minute)
		c.WantFirstHint("acknowledge")
		for _, alarm := range c.ConditionsOf(codeNewerWork) {
			wantText(c, alarm.Hints[0], "acknowledge")
		}
		c.DeleteShares(restored+"/raw", restored)
		time.Sleep(time.Minute)
		wantText(c, c.ConditionsOf(codeNewerWork)[0].Hints[0], "restore")
	})
}

func TestSuccessor_IsLedToTheDiskThatItHasAdopted(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		usb := f.NewDisk("usb")
		plugInto(a, usb)
		a.NewTree()
		a.MustProtect(meshtest.HourlyTo("nas-a:usb"))
		a.Halt()
		a.Check(usb.Claim(a.ID()))
		plugInto(b, usb)
		_, err := b.AdoptPool(b.Ctx(), control.AdoptPool{Pool: "usb"})
		b.Check(err)
		time.Sleep(time.Minute)
		wantText(b, b.ConditionsOf("share.orphaned"), "photos on nas-a")
		wantText(b, b.Overview().Warnings[0].Text, "nas-a")
		wantText(b, previewOf(b, everything).Warnings, "nas-a", "sudo btrmesh recover --from "+usb.Fake.Path())
		b.MustRecover(control.RecoveryScope{Disk: usb.Fake.Path()})
		b.WantTree("photos", "1")
		if plan := previewOf(b, everything); len(plan.Warnings) > 0 {
			b.T.Errorf("afterwards, the plan warns: %q", plan.Warnings)
		}
	})
}

func TestSuccessor_TellsAnArchivedShareFromItsNamesake(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("docs", map[string]string{"letter": "old"})
		name := a.Add("docs", b, 60)
		time.Sleep(time.Minute)
		a.DeleteShares("docs")
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: name})
		a.Check(err)
		a.NewShare("docs", map[string]string{"letter": "new"})
		a.Add("docs", b, 60)
		time.Sleep(2 * time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		b.Admit(c)
		b.Replace("nas-a", c)
		time.Sleep(time.Minute)
		wantText(c, previewOf(c, everything).Warnings, "an earlier share that was also called docs is left out")
		c.MustRecover(everything)
		c.WantFile("docs", "letter", "new")
	})
}

// A power failure that kills the source often stops its target too.
//
//test:full
func TestRecover_UsesThePresentNamesAfterTheHolderCrashed(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("docs", map[string]string{"one": "good"})
		a.NewShare("photos", map[string]string{"two": "good"})
		a.NewShare("photos/raw", map[string]string{"three": "good"})
		a.MustProtect(meshtest.HourlyTo("nas-b"))
		time.Sleep(2 * time.Minute)
		a.Check(a.Fake.RenameShare("docs", "papers"))
		a.Check(a.Fake.RenameShare("photos/raw", "photos/originals"))
		a.WantSynced()
		f.Advance(10 * time.Minute)
		a.Crash()
		b.Crash()

		b.Start()
		b.Admit(c)
		b.Replace("nas-a", c)
		c.MustRecover(everything)
		c.WantFile("papers", "one", "good")
		c.WantFile("photos/originals", "three", "good")
		c.WantNoShare("docs")
		c.WantNoShare("photos/raw")
	})
}

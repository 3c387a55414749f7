package monitor

import (
	"maps"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func removeAll(m *meshtest.Member, share string, files map[string]string) {
	m.T.Helper()
	time.Sleep(time.Minute)
	for name := range files {
		m.Check(m.Fake.RemoveFile(share, name))
	}
}

func TestGuard_CountsNoFileThatMovedToAnotherCopiedShare(t *testing.T) {
	scans := letters("inbox", 0, 20, "first")
	partly := letters("inbox", 0, 5, "first")
	forged := maps.Clone(scans)
	forged["inbox/letter-7.txt"] = encrypted("inbox", 7, 8)["inbox/letter-7.txt"]
	for name, c := range map[string]struct {
		share   string
		arrived map[string]string
		alarms  bool
	}{
		"all":               {"homes", scans, false},
		"only some":         {"homes", partly, true},
		"other content":     {"homes", forged, true},
		"a recycle bin":     {"homes", letters("#recycle", 0, 20, "first"), true},
		"an uncopied share": {"scratch", scans, true},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				a.Grant(b)
				protectHomes(a)
				if c.share == "scratch" {
					a.MustEditPolicy(control.SetPolicy{Exclude: []string{"scratch*"}})
					a.NewShare("scratch", nil)
				}
				removeAll(a, "scans", scans)
				a.Write(c.share, c.arrived)
				_, err := a.RunTask(a.Ctx(), control.RunTask{Task: "scans-nas-b"}) // the deletion arrives first
				a.Check(err)
				time.Sleep(time.Second)
				a.WantSynced()
				time.Sleep(time.Minute)
				a.WantCondition("guard.mass_change", c.alarms)
				b.WantCondition("guard.mass_change", c.alarms)
			})
		})
	}
}

func TestGuard_RestoredFilesRaiseNoAlarmAndUndoTheirOwn(t *testing.T) {
	for name, change := range map[string]func(a *meshtest.Member){
		"deleted":   func(a *meshtest.Member) { removeAll(a, "scans", letters("inbox", 0, 20, "first")) },
		"rewritten": func(a *meshtest.Member) { save(a, "scans", letters("inbox", 0, 20, "second")) },
	} {
		t.Run(name, func(t *testing.T) {
			withHomes(t, func(a, b *meshtest.Member) {
				save(a, "scans", map[string]string{"top": "work"})
				a.Check(a.Fake.RemoveFile("scans", "top")) // the change is not confined to a folder
				change(a)
				a.WantSynced()
				save(a, "scans", map[string]string{"later": "work"})
				restored := letters("inbox", 0, 20, "first")
				restored["top"] = "work"
				save(a, "scans", restored)
				time.Sleep(time.Minute)
				for _, m := range []*meshtest.Member{a, b} {
					if alarms := massChangeOn(m).Alarms; len(alarms) != 1 || !alarms[0].Reversed {
						t.Errorf("%s has the alarms %+v", m.Name, alarms)
					}
				}
			})
		})
	}
}

func TestGuard_RestoredFilesExcuseNoOtherRewrite(t *testing.T) {
	withHomes(t, func(a, b *meshtest.Member) {
		deleted := letters("laptop", 0, 400, "first")
		removeAll(a, "homes", deleted)
		a.WantSynced()
		save(a, "homes", map[string]string{"later": "work"})
		maps.Copy(deleted, letters("laptop", 400, 540, "second"))
		save(a, "homes", deleted)
		time.Sleep(time.Minute)
		if alarms := massChangeOn(b).Alarms; len(alarms) != 2 {
			t.Errorf("%s has the alarms %+v", b.Name, alarms)
		}
	})
}

package mesh

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/model"
	"btrmesh/mesh/control"
)

// withNestedShare gives nas-a the share photos with the subvolume raw in it, and two other members.
func withNestedShare(t *testing.T, test func(a, b, c *member)) {
	t.Helper()
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(a, c)
		time.Sleep(10 * time.Second)
		small(a)
		a.newShare("photos/raw", map[string]string{"negative": "1"})
		test(a, b, c)
	})
}

// protectionOf returns the assessment of one share.
func (m *member) protectionOf(share string) control.Protection {
	m.t.Helper()
	time.Sleep(time.Second) // reports are reused for this long
	for _, p := range m.overview().Protection {
		if p.Share == share {
			return p
		}
	}
	m.t.Fatalf("%s does not assess %s", m.name, share)
	return control.Protection{}
}

func (m *member) wantShare(share, state string, copies int64) {
	m.t.Helper()
	if p := m.protectionOf(share); p.State != state || p.CurrentCopies != copies {
		m.t.Errorf("%s is %s with %d copies (%s), want %s with %d", share, p.State, p.CurrentCopies, p.Reason, state, copies)
	}
}

func TestWhole_PartsOnAnotherApplianceDoNotCount(t *testing.T) {
	withNestedShare(t, func(a, b, c *member) {
		a.add("photos", b, 60)
		a.add("photos/raw", c, 60)
		time.Sleep(2 * time.Minute)
		a.wantShare("photos", "incomplete", 0)
		a.wantMention("task add tank:photos/raw --to nas-b")
		a.add("photos/raw", b, 60)
		time.Sleep(2 * time.Minute)
		a.wantShare("photos", "safe", 1)
	})
}

func TestWhole_RelayCountsOnlyWithItsParts(t *testing.T) {
	withNestedShare(t, func(a, b, c *member) {
		a.add("photos", b, 60)
		a.add("photos/raw", b, 60)
		time.Sleep(2 * time.Minute)
		_, err := c.AllowPool(c.ctx(), control.AllowPool{Pool: "tank", Appliance: b.name})
		c.check(err)
		b.add("photos@nas-a", c, 60)
		time.Sleep(2 * time.Minute)
		a.wantShare("photos", "safe", 1)
		b.add("photos/raw@nas-a", c, 60)
		time.Sleep(2 * time.Minute)
		a.wantShare("photos", "safe", 2)
	})
}

func TestWhole_PartWithoutACopyIsReported(t *testing.T) {
	for name, change := range map[string]func(a, b *member){
		"read-only": func(a, _ *member) { a.check(a.fake.Freeze(a.ctx(), btrfs.Share{Name: "photos/raw"})) },
		"replaced": func(a, b *member) {
			a.add("photos/raw", b, 60)
			time.Sleep(time.Minute)
			a.fake.HideShare("photos/raw")
			a.newShare("photos/raw", map[string]string{"negative": "unrelated"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNestedShare(t, func(a, b, _ *member) {
				a.add("photos", b, 3600)
				change(a, b)
				time.Sleep(5 * time.Second)
				if p := a.protectionOf("photos"); p.State != "incomplete" {
					a.t.Errorf("photos is %s", p.State)
				}
			})
		})
	}
}

func TestWhole_DisablingItsTaskAcceptsAPart(t *testing.T) {
	for name, hasCopy := range map[string]bool{"never copied": false, "copied before": true} {
		t.Run(name, func(t *testing.T) {
			withNestedShare(t, func(a, b, _ *member) {
				outer := a.add("photos", b, 60)
				time.Sleep(5 * time.Second)
				a.switchService(hasCopy)
				inner := a.add("photos/raw", b, 60)
				time.Sleep(5 * time.Second)
				_, err := a.DisableTask(a.ctx(), control.DisableTask{Task: inner})
				a.check(err)
				a.switchService(true)
				time.Sleep(2 * time.Minute)
				a.wantShare("photos", "safe", 1)

				a.check(a.restoreFromTask(control.RestoreTask{Task: outer, As: "restored"}))
				files, err := a.fake.Files("restored/raw")
				if err != nil || (files["negative"] == "1") != hasCopy {
					a.t.Errorf("raw came back as %v, %v", files, err)
				}
			})
		})
	}
}

func TestWhole_RetentionKeepsThePartsOfKeptSnapshots(t *testing.T) {
	withNestedShare(t, func(a, b, _ *member) {
		inner := a.add("photos/raw", b, 3600)
		a.set(inner, `{"keep_target":"1"}`)
		time.Sleep(5 * time.Second)
		outer := a.add("photos", b, 60)
		a.set(outer, `{"keep_target":"3"}`)
		time.Sleep(30 * time.Second) // write between the runs
		for i := range 6 {
			a.write("photos/raw", map[string]string{"negative": fmt.Sprint(i)})
			a.editEachMinute(i, i)
		}
		time.Sleep(time.Minute)
		var got []string
		for _, snap := range b.committed(a, "photos/raw") {
			files, err := b.fake.FilesOf(snap.UUID)
			b.check(err)
			got = append(got, files["negative"])
		}
		b.wantVersions(a, "3 4 5")
		if !slices.Equal(got, []string{"3", "4", "5"}) {
			b.t.Errorf("raw has the versions %v", got)
		}
	})
}

func TestWhole_TaskForAPartRenewsTheEnclosingSnapshot(t *testing.T) {
	withNestedShare(t, func(a, b, _ *member) {
		a.add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		a.add("photos/raw", b, 3600)
		time.Sleep(5 * time.Second)
		outer := b.committed(a, "photos")
		provenance, err := model.ParseProvenance(outer[len(outer)-1].Provenance)
		b.check(err)
		isRecorded := func(inner receive.Received) bool { return inner.Snapshot == provenance.Parts[0].Snapshot }
		if !slices.ContainsFunc(b.committed(a, "photos/raw"), isRecorded) {
			b.t.Errorf("the newest snapshot of photos has the parts %+v, which nas-b lacks", provenance.Parts)
		}
	})
}

func TestWhole_HintForADeletedPartRenewsTheSnapshot(t *testing.T) {
	withNestedShare(t, func(a, b, _ *member) {
		outer := a.add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		a.fake.HideShare("photos/raw")
		time.Sleep(time.Minute)
		warnings := a.conditionsOf("share.incomplete")
		if len(warnings) != 1 || warnings[0].Hints[0] != "sudo btrmesh task run "+outer {
			a.t.Errorf("the warnings are %+v", warnings)
		}
	})
}

package monitor

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestWhole_PartsOnAnotherApplianceDoNotCount(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, c *meshtest.Member) {
		a.Add("photos", b, 60)
		a.Add("photos/raw", c, 60)
		time.Sleep(2 * time.Minute)
		a.WantShare("photos", "incomplete", 0)
		a.WantMention("task add tank:photos/raw --to nas-b")
		a.Add("photos/raw", b, 60)
		time.Sleep(2 * time.Minute)
		a.WantShare("photos", "safe", 1)
	})
}

//test:full
func TestWhole_RelayCountsOnlyWithItsParts(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, c *meshtest.Member) {
		a.Add("photos", b, 60)
		a.Add("photos/raw", b, 60)
		time.Sleep(2 * time.Minute)
		_, err := c.AllowPool(c.Ctx(), control.AllowPool{Pool: "tank", Appliance: b.Name})
		c.Check(err)
		b.AddReleasedRelay("photos@nas-a", c, 60)
		time.Sleep(2 * time.Minute)
		a.WantShare("photos", "safe", 1)
		b.WantFirstHint("sudo btrmesh task add photos/raw@nas-a --to nas-c --pool tank --every 1m")
		b.Add("photos/raw@nas-a", c, 60)
		time.Sleep(2 * time.Minute)
		a.WantShare("photos", "safe", 2)
		b.WantCondition("replica.incomplete", false)
	})
}

func TestWhole_SecondPlaceWithoutAPartIsReported(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, c *meshtest.Member) {
		a.AddAll("photos", []*meshtest.Member{b, c}, 60)
		a.Add("photos/raw", b, 60)
		time.Sleep(2 * time.Minute)
		a.WantFirstHint("sudo btrmesh task add tank:photos/raw --to nas-c --pool tank --every 1m")
		a.Add("photos/raw", c, 60)
		time.Sleep(2 * time.Minute)
		a.WantCondition("replica.incomplete", false)
	})
}

func TestWhole_PartWithoutACopyIsReported(t *testing.T) {
	for name, change := range map[string]func(a, b *meshtest.Member){
		"read-only": func(a, _ *meshtest.Member) { a.Check(a.Fake.Freeze(a.Ctx(), btrfs.Share{Name: "photos/raw"})) },
		"replaced": func(a, b *meshtest.Member) {
			a.Add("photos/raw", b, 60)
			time.Sleep(time.Minute)
			a.Fake.HideShare("photos/raw")
			a.NewShare("photos/raw", map[string]string{"negative": "unrelated"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
				a.Add("photos", b, 3600)
				change(a, b)
				time.Sleep(5 * time.Second)
				if p := a.ProtectionOf("photos"); p.State != "incomplete" {
					a.T.Errorf("photos is %s", p.State)
				}
			})
		})
	}
}

//test:full
func TestWhole_DisablingItsTaskAcceptsAPart(t *testing.T) {
	for name, hasCopy := range map[string]bool{"never copied": false, "copied before": true} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
				outer := a.Add("photos", b, 60)
				time.Sleep(5 * time.Second)
				a.SwitchService(hasCopy)
				inner := a.Add("photos/raw", b, 60)
				time.Sleep(5 * time.Second)
				_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: inner})
				a.Check(err)
				a.SwitchService(true)
				time.Sleep(2 * time.Minute)
				a.WantShare("photos", "safe", 1)

				a.Check(a.RestoreAs(control.RestoreShare{Share: outer, As: "restored"}))
				files, err := a.Fake.Files("restored/raw")
				if err != nil || (files["negative"] == "1") != hasCopy {
					a.T.Errorf("raw came back as %v, %v", files, err)
				}
			})
		})
	}
}

//test:full
func TestWhole_RetentionKeepsThePartsOfKeptSnapshots(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		inner := a.Add("photos/raw", b, 3600)
		a.Set(inner, `{"keep_target":"1"}`)
		time.Sleep(5 * time.Second)
		outer := a.Add("photos", b, 60)
		a.Set(outer, `{"keep_target":"3"}`)
		time.Sleep(30 * time.Second) // write between the runs
		for i := range 6 {
			a.Write("photos/raw", map[string]string{"negative": fmt.Sprint(i)})
			a.EditEachMinute(i, i)
		}
		time.Sleep(time.Minute)
		var got []string
		for _, snap := range b.Committed(a, "photos/raw") {
			files, err := b.Fake.FilesOf(snap.UUID)
			b.Check(err)
			got = append(got, files["negative"])
		}
		b.WantVersions(a, "3 4 5")
		if !slices.Equal(got, []string{"3", "4", "5"}) {
			b.T.Errorf("raw has the versions %v", got)
		}
	})
}

func TestWhole_TaskForAPartRenewsTheEnclosingSnapshot(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		a.Add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		a.Add("photos/raw", b, 3600)
		time.Sleep(5 * time.Second)
		outer := b.Committed(a, "photos")
		provenance, err := model.ParseProvenance(outer[len(outer)-1].Provenance)
		b.Check(err)
		isRecorded := func(inner receive.Received) bool { return inner.Snapshot == provenance.Parts[0].Snapshot }
		if !slices.ContainsFunc(b.Committed(a, "photos/raw"), isRecorded) {
			b.T.Errorf("the newest snapshot of photos has the parts %+v, which nas-b lacks", provenance.Parts)
		}
	})
}

func TestWhole_HintForADeletedPartRenewsTheSnapshot(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		outer := a.Add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		a.Fake.HideShare("photos/raw")
		time.Sleep(time.Minute)
		warnings := a.ConditionsOf("share.incomplete")
		if len(warnings) != 1 || warnings[0].Hints[0].String() != "sudo btrmesh task run "+outer {
			a.T.Errorf("the warnings are %+v", warnings)
		}
	})
}

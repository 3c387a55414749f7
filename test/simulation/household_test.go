package simulation

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

const (
	day = 24 * time.Hour

	householdKeep = "daily=7,weekly=4,monthly=12"
	daysPerDisk   = 7
)

var householdShares = []string{"docs", "photos", "photos/raw"}

// household is a NAS that copies its growing shares to a second NAS and to two rotating disks. Both machines run for a
// few minutes each day.
type household struct {
	*meshtest.AlertMesh
	disks [2]*meshtest.Volume
	began time.Time
	day   int
}

// TestHousehold_ThreeYears has a bigger data disk in its second year, and a reinstalled second NAS in its third.
//
//test:long
func TestHousehold_ThreeYears(t *testing.T) {
	withHousehold(t, func(h *household) {
		h.liveUntil(500)
		h.moveToBiggerDisk()
		h.liveUntil(800)
		before := h.databaseSizes()
		h.reinstallSecondNAS()
		h.liveUntil(3 * 365)
		h.wantPromisedHistory()
		after := h.databaseSizes()
		t.Logf("database of nas-a and nas-b: %v bytes on day 800, %v on day %d", before, after, h.day)
		for i := range after {
			if after[i] > before[i]*102/100 {
				t.Errorf("a database has grown from %d to %d bytes", before[i], after[i])
			}
		}
	})
}

//test:long
func TestHousehold_OneMonth(t *testing.T) {
	withHousehold(t, func(h *household) {
		h.liveUntil(10)
		h.moveToBiggerDisk()
		h.liveUntil(20)
		h.reinstallSecondNAS()
		h.liveUntil(30)
		h.wantPromisedHistory()
	})
}

func withHousehold(t *testing.T, test func(*household)) {
	t.Helper()
	meshtest.WithAlertPair(t, func(m *meshtest.AlertMesh) {
		h := &household{AlertMesh: m, disks: m.A.AddDisks(), began: time.Now()}
		h.disks[1].Unmount(fs.ErrNotExist)
		for _, share := range householdShares {
			m.A.NewShare(share, nil)
			for i := range 20 {
				m.A.Write(share, map[string]string{fmt.Sprint("old-", i): "from before"})
			}
		}
		time.Sleep(15 * time.Second)
		daily := task.Patch{EverySeconds: new(int64(86400)), KeepTarget: new(householdKeep)}
		m.A.MustProtect(control.SetPolicy{To: []string{"nas-b"}, Set: daily})
		daily.AwaySeconds = new(int64(14 * 86400))
		m.A.MustProtect(control.SetPolicy{Name: "disks", To: []string{"nas-a:usb1", "nas-a:usb2"}, Set: daily})
		m.A.WantSynced()
		test(h)
	})
}

// liveUntil lets days pass. On each, the family saves files, and the machines must stay quiet.
func (h *household) liveUntil(last int) {
	for h.day < last && !h.T.Failed() {
		h.day++
		meshtest.Pause(time.Until(h.began.Add(time.Duration(h.day)*day)), h.A, h.B)
		if h.day%daysPerDisk == 0 {
			present := h.day / daysPerDisk % 2
			h.disks[1-present].Unmount(fs.ErrNotExist)
			h.disks[present].Unmount(nil)
			time.Sleep(11 * time.Second)
		}
		h.A.Write("docs", map[string]string{"diary": diaryOf(h.day)})
		h.A.Write(householdShares[1+h.day%2], map[string]string{fmt.Sprint("picture-", h.day): "pixels"})
		h.A.WantSynced()
		h.WantAlerts(time.Minute)
		h.A.WantQuiet()
		h.B.WantQuiet()
	}
	if h.T.Failed() {
		h.T.Fatalf("failed on day %d", h.day)
	}
}

func diaryOf(day int) string { return fmt.Sprintf("day %04d", day) }

func (h *household) moveToBiggerDisk() {
	h.A.CopyToNewDisk(householdShares...)
	for _, share := range h.A.AdoptCopies(false).Move.Shares {
		if share.Problem != "" || share.Lacks > 0 {
			h.T.Errorf("the copied share is %+v", share)
		}
	}
	h.A.WantSynced()
	h.WantAlerts(time.Minute)
}

func (h *household) reinstallSecondNAS() {
	h.B.Reinstall()
	h.B.SucceedItself(h.A)
	_, err := h.B.AddAlertChannel(h.B.Ctx(), control.AddAlertChannel{Kind: "webhook", URL: h.URL})
	h.B.Check(err)
	h.A.WantSynced()
	time.Sleep(2 * time.Minute)
	h.DiscardAlerts() // the second NAS really was away
	h.A.WantTasks("docs-nas-b docs-usb1 docs-usb2 photos-nas-b photos-raw-nas-b photos-raw-usb1 photos-raw-usb2 photos-usb1 photos-usb2")
}

// wantPromisedHistory checks that the second NAS has a readable diary for each day, week and month that the rules promise,
// and that no place keeps much more.
func (h *household) wantPromisedHistory() {
	stored := h.B.Committed(h.A, "docs")
	var ages []int // in days
	for _, snap := range stored {
		taken := int(snap.Taken.Sub(h.began.Add(-time.Minute)) / day)
		diary, err := h.A.RestoredFile(fileapi.RestoreFile{Path: "docs/diary", At: snap.Dir})
		if err == nil && (diary == diaryOf(taken) || diary == diaryOf(taken-1)) {
			ages = append(ages, h.day-taken)
		}
	}
	for _, rule := range []struct{ count, days int }{{7, 1}, {3, 7}, {11, 31}} {
		for i := range min(rule.count, h.day/rule.days) {
			if !slices.ContainsFunc(ages, func(age int) bool { return age/rule.days == i }) {
				h.T.Errorf("no diary is %d to %d days old; the ages are %v", i*rule.days, (i+1)*rule.days-1, ages)
			}
		}
	}
	const mostKept = 7 + 4 + 12 + 2 // the guard watches two more
	for _, disk := range append(h.disks[:], h.B.Volume) {
		replicas, err := disk.Fake.Replicas(h.A.Ctx())
		h.A.Check(err)
		keepsTooMuch := func(r receive.Replica) bool { return len(r.Snapshots) > mostKept || strings.Contains(r.Share, ":") }
		if len(replicas) != len(householdShares) || slices.ContainsFunc(replicas, keepsTooMuch) {
			h.T.Errorf("%s has %d replicas, or too many snapshots", disk.Fake.Label(), len(replicas))
		}
	}
}

func (h *household) databaseSizes() (sizes [2]int64) {
	for i, m := range []*meshtest.Member{h.A, h.B} {
		checked, err := m.Store.Check()
		m.Check(err)
		sizes[i] = checked.Bytes
	}
	return sizes
}

package monitor

import (
	"encoding/hex"
	"fmt"
	"math"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// The first copies of these tests have five shares, of which only two run at once. They are much larger than the few
// chunks that are on their way to a member, which do not count yet.
const (
	firstCopyBytes = 96 << 20
	lineRate       = 800 << 10
)

func writeShares(a *meshtest.Member, content func(seed byte, bytes int) string) {
	for i, mebibytes := range []int{8, 12, 12, 16, 48} {
		a.NewShare(fmt.Sprint("share", i), map[string]string{"big": content(byte(i), mebibytes<<20)})
	}
}

func compressible(seed byte, bytes int) string {
	var text []byte
	for noise := meshtest.Blob(seed, bytes/4); noise != ""; noise = noise[64:] {
		text = hex.AppendEncode(hex.AppendEncode(text, []byte(noise[:64])), []byte(noise[:64]))
	}
	return string(text)
}

func limitedVault(a, _ *meshtest.Member) control.SetPolicy {
	a.MustAddVault("usb")
	_, err := a.LimitVault(a.Ctx(), control.LimitVault{Vault: "usb", LimitBytesPerSecond: lineRate})
	a.Check(err)
	return meshtest.HourlyTo("usb")
}

func limitedTasks(a, _ *meshtest.Member) control.SetPolicy {
	a.MustAddVault("usb")
	policy := meshtest.HourlyTo("usb")
	policy.Set.LimitBytesPerSecond = new(int64(lineRate))
	return policy
}

func limitedMember(a, b *meshtest.Member) control.SetPolicy {
	meshtest.PairNodes(a, b)
	_, err := a.SetLimit(a.Ctx(), control.SetLimit{Appliance: b.Name, LimitBytesPerSecond: lineRate})
	a.Check(err)
	return meshtest.HourlyTo(b.Name)
}

func placeProgress(m *meshtest.Member) []control.PlaceProgress {
	st, err := m.Status(m.Ctx(), control.StatusRequest{})
	m.Check(err)
	return st.PlaceProgress
}

// awaitBytes returns the figure of the only place once it has reached a number of bytes.
func awaitBytes(m *meshtest.Member, bytes int64) control.PlaceProgress {
	m.T.Helper()
	for range 600 {
		if places := placeProgress(m); len(places) == 1 && places[0].DoneBytes >= bytes {
			return places[0]
		}
		time.Sleep(time.Second)
	}
	m.T.Fatalf("the progress did not reach %d bytes: %+v", bytes, placeProgress(m))
	return control.PlaceProgress{}
}

// wantHonest compares the present figure p with the rest of the copy, which it follows with a sync.
func wantHonest(a *meshtest.Member, p control.PlaceProgress) {
	a.T.Helper()
	began := time.Now()
	last := p
	a.Check(a.Sync(a.Ctx(), control.SyncShares{}, func(s control.Sync) error {
		for _, now := range s.PlaceProgress {
			if math.Abs(float64(now.TotalBytes)/firstCopyBytes-1) > 0.02 || now.DoneBytes < last.DoneBytes {
				return fmt.Errorf("the progress went from %+v to %+v", last, now)
			}
			last = now
		}
		return nil
	}))
	took := time.Since(began).Seconds()
	a.T.Logf("at %d bytes, the estimate was %.0f s for %.0f s", p.DoneBytes, p.RemainingSeconds, took)
	if math.Abs(p.RemainingSeconds/took-1) > 0.25 || p.Unmeasured > 0 || last.DoneBytes < firstCopyBytes*8/10 {
		a.T.Errorf("the rest took %.0f s after %+v, and ended with %+v", took, p, last)
	}
	time.Sleep(time.Second)
	if places := placeProgress(a); len(places) > 0 {
		a.T.Errorf("the progress remains: %+v", places)
	}
}

//test:long
func TestProgress_EstimatesTheRest(t *testing.T) {
	meshtest.SkipIfRace(t)
	for name, c := range map[string]struct {
		place   func(a, b *meshtest.Member) control.SetPolicy
		content func(byte, int) string
		crashes bool
	}{
		"vault":                {limitedVault, meshtest.Blob, false},
		"vault, compressible":  {limitedVault, compressible, false},
		"vault, crash":         {limitedVault, meshtest.Blob, true},
		"limits of tasks":      {limitedTasks, meshtest.Blob, false},
		"member":               {limitedMember, meshtest.Blob, false},
		"member, compressible": {limitedMember, compressible, false},
		"member, crash":        {limitedMember, meshtest.Blob, true},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a := f.Nodes[0]
				writeShares(a, c.content)
				_, err := a.Protect(a.Ctx(), control.Protect{SetPolicy: c.place(a, f.Nodes[1])})
				a.Check(err)
				p := awaitBytes(a, firstCopyBytes/4)
				if c.crashes {
					awaitBytes(a, firstCopyBytes/2)
					a.Crash()
					a.Restart()
					p = awaitBytes(a, firstCopyBytes*2/3)
				}
				wantHonest(a, p)
			})
		})
	}
}

//test:race
func TestProgress_CountsOnlyUploadedChanges(t *testing.T) {
	const size, limit, seconds = 256 << 10, 20 << 10, 10
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		a.WantSynced()
		time.Sleep(2 * time.Minute)
		_, err := a.LimitVault(a.Ctx(), control.LimitVault{Vault: "usb", LimitBytesPerSecond: limit})
		a.Check(err)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, size)})
		a.Write("photos/raw", map[string]string{"big": meshtest.Blob(2, size)})
		began := time.Now()
		var p control.PlaceProgress
		a.Check(a.Sync(a.Ctx(), control.SyncShares{}, func(s control.Sync) error {
			if time.Since(began) <= seconds*time.Second && len(s.PlaceProgress) == 1 {
				p = s.PlaceProgress[0]
			}
			return nil
		}))
		if p.DoneBytes < (seconds-3)*limit || p.DoneBytes > (seconds+1)*limit || p.TotalBytes/size != 2 {
			t.Errorf("after %d s at %d bytes per second: %+v", seconds, limit, p)
		}
	})
}

//test:full
func TestProgress_TargetShowsTheFigureOfTheSource(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		writeShares(a, meshtest.Blob)
		a.MustProtect(limitedMember(a, b))
		if p := awaitBytes(b, 1<<20); p.Source != a.Name || p.Waiting == 0 || p.TotalBytes < firstCopyBytes {
			t.Errorf("the target shows %+v", p)
		}
	})
}

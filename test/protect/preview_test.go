package protect

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

const previewShareBytes = 2000 << 10

// withFourShares gives nas-a four incompressible shares.
func withFourShares(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		for i := range byte(4) {
			content := make([]byte, previewShareBytes)
			_, err := rand.NewChaCha8([32]byte{i}).Read(content)
			a.Check(err)
			a.NewShare(fmt.Sprint("share", i), map[string]string{"file": string(content)})
		}
		test(a, b)
	})
}

// wantPreview checks the dry run of a request for one place.
func wantPreview(m *meshtest.Member, req control.SetPolicy, phrases ...string) control.PlaceLoad {
	m.T.Helper()
	req.DryRun = true
	preview, err := m.Protect(m.Ctx(), control.Protect{SetPolicy: req})
	m.Check(err)
	for _, phrase := range phrases {
		if facts := fmt.Sprint(preview.Plan.Facts); !strings.Contains(facts, phrase) {
			m.T.Errorf("the preview lacks %q: %s", phrase, facts)
		}
	}
	if len(preview.Loads) != 1 || preview.Loads[0].EstimateBytes/previewShareBytes != 4 {
		m.T.Fatalf("loads: %+v, want one of four shares", preview.Loads)
	}
	return preview.Loads[0]
}

//test:full
func TestPreview_PredictsTheTimeAtTheLimitOfEachTask(t *testing.T) {
	withFourShares(t, func(a, _ *meshtest.Member) {
		req := meshtest.HourlyTo("nas-b")
		req.Set.LimitBytesPerSecond = new(int64(40 << 10))
		req.Set.KeepTarget = new("last=49")
		load := wantPreview(a, req, "; fits into", "adds up to 80.0 KiB/s with 2 at a time", "reach back about 2 days")
		began := time.Now()
		_, err := a.Protect(a.Ctx(), control.Protect{SetPolicy: req})
		a.Check(err)
		a.WantSynced()
		if took := time.Since(began).Seconds(); took < 0.75*load.EstimateSeconds || took > 1.25*load.EstimateSeconds {
			a.T.Errorf("the copies took %.0f seconds, and the preview said %.0f", took, load.EstimateSeconds)
		}
	})
}

func TestPreview_UsesTheLimitOfThePlace(t *testing.T) {
	withFourShares(t, func(a, _ *meshtest.Member) {
		a.MustAddVault("usb")
		for place, route := range map[string]string{"nas-b": "/v1/appliances/nas-b/limit", "usb": "/v1/vaults/usb/limit"} {
			a.Request(control.Change, "POST", route, `{"limit_bytes_per_second":40960}`)
			wantPreview(a, meshtest.HourlyTo(place), "; fits into", "40.0 KiB/s for all copies", "about 3m2")
		}
		a.Browse().WantText("/?do=protect&to=usb", "about 3 min at the limit")
	})
}

func TestPreview_CountsTheSharesThatAPoolCannotTake(t *testing.T) {
	withFourShares(t, func(a, b *meshtest.Member) {
		b.Fake.Resize(3 * previewShareBytes)
		wantPreview(a, meshtest.HourlyTo("nas-b"), "does not fit", "lacks a copy")
	})
}

func TestPreview_MeasuresAChangedShareAgain(t *testing.T) {
	withFourShares(t, func(a, b *meshtest.Member) {
		b.Fake.Resize(3 * previewShareBytes)
		wantPreview(a, meshtest.HourlyTo("nas-b"), "does not fit")
		for i := range 4 {
			a.Write(fmt.Sprint("share", i), map[string]string{"file": "small"})
		}
		if done := a.MustProtect(meshtest.HourlyTo("nas-b")); done.Loads[0].TooSmall {
			a.T.Errorf("the load is still %+v", done.Loads[0])
		}
	})
}

func TestFirstCopy_IntoAFullPoolSuggestsNoRetention(t *testing.T) {
	withFourShares(t, func(a, b *meshtest.Member) {
		_, err := a.Protect(a.Ctx(), control.Protect{SetPolicy: meshtest.HourlyTo("nas-b"), Names: []string{"share0"}})
		a.Check(err)
		b.Fake.Resize(previewShareBytes / 2)
		a.Cluster.Advance(10 * time.Minute)
		a.WantFailure("share0-nas-b", problem.CodeNoSpace, "The first copy of share0 does not fit")
		if hints := append(a.HintsWith("--keep-target"), a.HintsWith("--when-full")...); len(hints) > 0 {
			a.T.Errorf("hints: %q", hints)
		}
	})
}

package protect

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

func TestDeleteSnapshots_IncludesParts(t *testing.T) {
	for _, suffix := range []string{"", "@nas-a"} {
		t.Run("photos"+suffix, func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
				a.NewShare("photos/raw/2026", map[string]string{"three": "good"})
				a.MustEditPolicy(control.SetPolicy{Set: task.Patch{KeepSource: new(int64(9))}})
				save := func(content string, shares ...string) {
					time.Sleep(30 * time.Second)
					for _, share := range shares {
						a.Write(share, map[string]string{"new": content})
					}
					a.WantSynced()
				}
				save("1", "photos", "photos/raw", "photos/raw/2026")
				save("2", "photos", "photos/raw", "photos/raw/2026")
				save("3", "photos") // lists the same snapshots of the parts
				save("4", "photos", "photos/raw", "photos/raw/2026")
				on := a
				if suffix != "" {
					on = b
				}
				local := func(share string) (names []string) {
					if on == b {
						for _, got := range b.Committed(a, share) {
							names = append(names, got.Dir)
						}
						return names
					}
					for _, snap := range a.SnapshotsOf() {
						if snap.ShareUUID == a.Shown(strings.ReplaceAll(share, "/", "-")+"-nas-b").ShareUUID {
							names = append(names, snap.Name)
						}
					}
					return names
				}
				outer := local("photos")
				for _, c := range []struct {
					req  control.DeleteSnapshots
					left int // of each part
				}{
					{control.DeleteSnapshots{Before: outer[len(outer)-2]}, 2},
					{control.DeleteSnapshots{Snapshot: outer[len(outer)-2]}, 1},
				} {
					c.req.Share = "photos" + suffix
					c.req.DryRun = true
					preview, err := on.DeleteSnapshots(on.Ctx(), c.req)
					on.Check(err)
					if len(preview.History.Shares) != 3 {
						f.T.Errorf("the preview of %+v has %+v", c.req, preview.History.Shares)
					}
					c.req.DryRun = false
					_, err = on.DeleteSnapshots(on.Ctx(), c.req)
					on.Check(err)
					for _, part := range []string{"photos/raw", "photos/raw/2026"} {
						if left := local(part); len(left) != c.left {
							f.T.Errorf("after %+v, %s has %q", c.req, part, left)
						}
					}
				}
			})
		})
	}
}

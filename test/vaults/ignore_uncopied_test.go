package vaults

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestIgnore_StatusSaysWhenTheWholeCopyIsLost(t *testing.T) {
	meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustAddVault("usb")
		filtered := meshtest.HourlyTo("usb")
		filtered.Set.Ignore = new("*.mp4")
		a.MustProtect(filtered)
		a.WantSynced()
		want := func(suffix string) {
			t.Helper()
			lines := say.Omissions(a.Overview().Protection, func(place string) string { return place })
			if len(lines) != 1 || !strings.HasSuffix(lines[0], suffix) {
				t.Errorf("status says %q, want one line that ends with %q", lines, suffix)
			}
		}
		want("*.mp4")

		b.Halt()
		f.Advance(5 * time.Minute)
		want("*.mp4") // another warning says that nas-b is off
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "everything", Enabled: new(false)})
		a.Check(err)
		f.Advance(time.Minute)
		want("*.mp4. These files have no known current copy")
		a.WantShare("docs", "safe", 1)
	})
}

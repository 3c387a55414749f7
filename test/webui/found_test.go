package webui

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"btrmesh/test/support/meshtest"
)

func TestWeb_FindsFilesInAllShares(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		files := map[string]string{"taxes/<b>Tax return 2025.pdf": "x"}
		for i := range 14 {
			files[fmt.Sprintf("trip/day %02d.txt", i)] = "x"
		}
		a.Write("photos", files)
		f.Advance(6 * time.Minute)
		user := a.Browse()
		user.WantText("/restore?find=2025+tax", "&lt;b&gt;Tax return 2025.pdf")
		user.WantText("/restore?find=2024+tax", "No name matches")
		user.WantText(targets(user, "/restore?find=day", `href="([^"]+)">Show 2 more`)[0], "day 13.txt")

		holder := b.Browse()
		holder.WantText("/restore", "Nothing was deleted in any protected share")
		holder.WantText(targets(holder, "/restore?find=tax+pdf", `href="([^"]+)" aria-label="Restore `)[0], "Restore to")

		b.Halt()
		user.WantText("/restore?"+url.Values{"find": {"return"}}.Encode(), "Tax return 2025.pdf")
		f.Advance(time.Minute)
		user.WantText("/restore?find=return&page=1", "pool tank was not searched")
	})
}

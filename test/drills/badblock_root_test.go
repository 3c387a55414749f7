//go:build root

package drills

import (
	"crypto/rand"
	"os"
	"slices"
	"strings"

	"btrmesh/test/support/btrfstest"
)

// sufferBadBlock damages a new version of a file before any run has copied it, and follows docs/troubleshooting.md.
func (d *drill) sufferBadBlock() {
	folder := d.live.path(d.shares()[0] + "/ledger")
	d.must(os.Mkdir(folder, 0o755))
	d.must(os.WriteFile(folder+"/page", []byte(contentOf("page")), 0o644))
	d.sync()
	marker := rand.Text()
	d.must(os.WriteFile(folder+"/page", []byte(strings.Repeat(marker, 1000)), 0o644))
	d.system("sync", "-f", folder)
	btrfstest.CorruptImage(d.t, d.live.tank.image, []byte(marker))
	d.work()
	d.sync()
	if !slices.ContainsFunc(d.places, (*place).isAvailable) { // only a run that reaches a place reads the file
		d.bringBack()
		d.sync()
	}

	isNamed := false
	for _, w := range d.live.warnings() {
		if w.Code == "share.unreadable_files" {
			_, isNamed = d.pasteFirst(d.live, w.Hints)
		}
	}
	if !isNamed || d.readTree(folder)["page"] != contentOf("page") {
		d.fail(hintsLeadHome, "no hint brought back the last good version of %s/page, after %v", folder, d.lastSync)
	}
	d.must(os.RemoveAll(folder)) // as in loseFolder
	d.sync()
	d.system("btrfs", "device", "stats", "-z", d.live.tank.dir)
}

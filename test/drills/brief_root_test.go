//go:build root

package drills

import (
	"os"
	"path"
)

// loseBriefFile deletes a file after one run. Once retention has deleted its snapshot, each place must still return it.
func (d *drill) loseBriefFile() {
	d.bringBack()
	const runsUntilExpired = 25
	for _, p := range d.placesOf(usbPool, usbVault) {
		d.attach(p)
	}
	const share = "inbox"
	d.live.createSubvolume(share)
	d.subvolumes = append(d.subvolumes, &subvolume{names: []string{share}})
	d.sync()
	page := d.backUpPage(share + "/brief")
	d.must(os.RemoveAll(d.live.path(path.Dir(page))))
	for range runsUntilExpired {
		d.must(d.save(d.subvolumes[len(d.subvolumes)-1]))
		d.sync()
	}
	for _, p := range d.placesOf(targetPool, usbPool, usbVault) {
		switch {
		case !p.isAvailable():
		case p.kind == usbVault:
			d.wantRestored(p.host, page, contentOf(page), "--from", vaultIn(p.disk.dir), "--key-file", d.keyFile())
		default:
			d.wantRestored(p.host, page, contentOf(page), "--from", p.disk.dir)
		}
	}
}

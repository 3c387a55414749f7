//go:build root

package drills

import (
	"os"
	"path"
	"slices"
)

// loseSourceWhileCopying loses the source half-way through a limited copy, so that its lock stays in the vault.
func (d *drill) loseSourceWhileCopying() {
	p := d.placesOf(usbVault)[0]
	vault := p.disk.label
	d.attach(p)
	d.sync()
	d.do(d.source, "vault", "limit", vault, "100K")
	large := d.shares()[0] + "/large"
	d.startSlowCopy(large, p)

	d.loseSource()
	d.must(os.RemoveAll(d.source.path(large))) // another place may have had it, and the final checks know only the files of the clients
	d.attach(p)
	d.do(d.source, "vault", "limit", vault, "off")
	d.do(d.source, "vault", "unlock", vault)
	d.do(d.source, "vault", "prune", vault)
}

// startSlowCopy returns once status shows that a part of a large file has reached the place.
func (d *drill) startSlowCopy(large string, p *place) {
	const size = 16 << 20
	d.system("dd", "if=/dev/urandom", "of="+d.source.path(large), "bs=1M", "count=16")
	for _, t := range query[task](d.source, "task", "list").Items {
		if t.Share == path.Dir(large) && p.receives(t) {
			d.observe(d.source, "task", "run", t.Name)
		}
	}

	type progress struct {
		Done  int64 `json:"done_bytes"`
		Total int64 `json:"total_bytes"`
	}
	type report struct {
		Places []progress `json:"place_progress"`
	}
	isUnderWay := func(of progress) bool { return of.Total >= size && of.Done > 0 && of.Done < size/2 }
	if !eventually(*patience, func() bool { return slices.ContainsFunc(query[report](d.source, "status").Item.Places, isUnderWay) }) {
		d.fail(safeIsTrue, "status does not show the progress of the copy to %s", p)
	}
}

package mesh

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
)

// A file system can be labelled at any time, without a notification.
func TestPools_ListingFindsNewLabel(t *testing.T) {
	withCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		usb := newVolume(btrfstest.NewFake("usb"))
		seen := []btrfs.Mount{
			usb.mount("/usb"), {Path: "/y", Err: &btrfs.Error{Op: "open pool", Path: "/y", Err: syscall.EACCES}},
		}
		seen[0].Label = ""
		p := a.Node.pools
		p.Want, p.See = nil, func([]pools.Place) ([]btrfs.Mount, error) { return seen, nil }
		p.Open = usb.open
		for _, want := range []string{"/usb,/y", "/y"} {
			ctx, silent := control.WithSilences(a.ctx())
			pools, err := a.LocalPools(ctx)
			var left []string
			for _, s := range silent() {
				left = append(left, s.Pool)
			}
			if got := strings.Join(left, ","); err != nil || got != want || len(pools) != 2-len(left) {
				t.Errorf("left out: %s, want %s; pools %+v, %v", got, want, pools, errors.Unwrap(err))
			}
			seen[0].Label = "usb"
		}
	})
}

func TestPools_NotWrittenBeforeGrant(t *testing.T) {
	withCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		v, _ := a.Node.pools.Named("tank")
		_, leave, err := a.Node.pools.Use(a.ctx(), v, func(error) {}) // as for an offer that will be refused
		if err != nil || a.volume.mount("").Owner != "" {
			f.t.Fatalf("the pool is %+v, %v", a.volume.mount(""), err)
		}
		leave()
		if _, err := a.GrantPool(a.ctx(), "tank", true); err != nil || a.volume.mount("").Owner != "" {
			f.t.Errorf("after a dry run the pool is %+v, %v", a.volume.mount(""), err)
		}
		if _, err := a.GrantPool(a.ctx(), "tank", false); err != nil || a.volume.mount("").Owner != a.id() {
			f.t.Errorf("before a grant the pool is %+v, %v", a.volume.mount(""), err)
		}
	})
}

package mesh

import (
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func TestRecover_NeverSubstitutesTheChosenPool(t *testing.T) {
	withStranger(t, func(f *cluster, a, b, _ *member) {
		a.add("photos", b, daily)
		time.Sleep(time.Minute)
		a.halt()
		b.halt()
		b.usb = newVolume(btrfstest.NewFake("usb"))
		b.start()
		time.Sleep(time.Minute)
		b.replace("nas-a", b)
		recoverInto := func(pool string) error {
			return b.Recover(b.ctx(), control.Recover{Pool: pool}, func(o control.Operation) error {
				if o.Error != nil {
					return o.Error
				}
				return nil
			})
		}
		wantError(f.t, recoverInto("tank"), control.CodeRunFailed, "pool tank holds its replica")
		if files, err := b.usb.fake.Files("photos"); err == nil {
			f.t.Fatalf("the pool usb has photos with %q", files)
		}
		b.check(recoverInto("usb"))
		if files, err := b.usb.fake.Files("photos"); err != nil || files["one"] != "1" {
			f.t.Errorf("photos has %q, %v", files, err)
		}
	})
}

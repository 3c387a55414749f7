//go:build root

package test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

func TestPoolAllow_KeepsOmittedLimits(t *testing.T) {
	_, b, _ := twoPaired(t)
	limits := func() string {
		g := items[control.Pool](b, "pool", "list")[0].ReceivesFrom[0]
		return fmt.Sprint(*cmp.Or(g.QuotaBytes, new(int64)), *cmp.Or(g.MinKeepSeconds, new(int64)), g.Shares)
	}
	for _, step := range []struct{ flags, want string }{
		{"--quota 1K --min-keep 1h --share photos", "1024 3600 [photos]"},
		{"--quota 2K", "2048 3600 [photos]"},
		{"--add-share music", "2048 3600 [photos music]"},
		{"--quota off --share ./off", "0 3600 [off]"},
		{"--min-keep off --share off", "0 0 []"},
	} {
		b.must(strings.Fields("pool allow tank nas-a " + step.flags)...)
		_, undo, _ := strings.Cut(b.must("pool", "deny", "tank", "nas-a"), "Undo: sudo btrmesh ")
		b.must(strings.Fields(undo)...)
		if got := limits(); got != step.want {
			t.Errorf("after %s, deny and undo, the limits are %s, want %s", step.flags, got, step.want)
		}
	}
}

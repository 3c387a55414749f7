package restore

import (
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/pools"
	"btrmesh/test/support/btrfstest"
)

func TestMakeShare_NeverOverwrites(t *testing.T) {
	fake := btrfstest.NewFake("tank")
	if err := fake.CreateShare("photos"); err != nil {
		t.Fatal(err)
	}
	pool := &pools.Pool{Name: "tank", Path: t.TempDir(), Shares: fake}
	for name, want := range map[string]string{
		"new": "", "photos": problem.CodeShareExists, "../out": problem.CodeUsage, ".btrmesh/x": problem.CodeUsage,
	} {
		created, code := false, ""
		if err := New(Deps{}).makeShare(t.Context(), pool, name, func() error { created = true; return nil }); err != nil {
			code = problem.AsError(err).Code
		}
		if code != want || created != (want == "") {
			t.Errorf("%s: created %v with code %q, want code %q", name, created, code, want)
		}
	}
}

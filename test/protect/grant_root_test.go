//go:build root

package protect

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestPoolAllow_KeepsOmittedLimits(t *testing.T) {
	_, b, _ := lab.TwoPaired(t)
	limits := func() string {
		g := lab.Items[control.Pool](b, "pool", "list")[0].ReceivesFrom[0]
		return fmt.Sprint(*cmp.Or(g.QuotaBytes, new(int64)), *cmp.Or(g.MinKeepSeconds, new(int64)), g.Shares)
	}
	for _, step := range []struct{ flags, want string }{
		{"--quota 1K --min-keep 1h --share photos", "1024 3600 [photos]"},
		{"--quota 2K", "2048 3600 [photos]"},
		{"--add-share music", "2048 3600 [photos music]"},
		{"--quota off --share ./off", "0 3600 [off]"},
		{"--min-keep off --share off", "0 0 []"},
	} {
		b.Must(strings.Fields("pool allow tank nas-a " + step.flags)...)
		_, undo, _ := strings.Cut(b.Must("pool", "deny", "tank", "nas-a"), "Undo: sudo btrmesh ")
		b.Must(strings.Fields(undo)...)
		if got := limits(); got != step.want {
			t.Errorf("after %s, deny and undo, the limits are %s, want %s", step.flags, got, step.want)
		}
	}
}

//test:full
func TestGrant_StoredExactListNeedsNestedSubvolumeListed(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	raw := a.Share("photos") + "/raw"
	lab.MustRun(t, "btrfs", "subvolume", "create", raw)
	lab.MustRun(t, "cp", "/etc/passwd", raw)
	a.StartRelease(lab.ReleaseEca60df)
	b.StartRelease(lab.ReleaseEca60df)
	lab.Pair(a, b)
	b.Must("pool", "allow", "tank", "nas-a", "--share", "photos")
	lab.UpgradeTogether(a, b)
	l.WaitUntilOnline()

	const explanation = "for exact names"
	const hint = "on nas-b: sudo btrmesh pool allow tank nas-a --add-share photos/raw"
	add := []string{"task", "add", "photos/raw", "--to", "nas-b", "--every", "1h"}
	a.Refuses(problem.ExitNotAllowed, explanation, add...)
	a.Refuses(problem.ExitNotAllowed, hint, add...)
	a.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1h")
	if shown := a.Must("policy", "show", "everything"); !strings.Contains(shown, explanation) || !strings.Contains(shown, hint) {
		t.Errorf("the policy shows:\n%s", shown)
	}

	b.Must(strings.Fields(strings.TrimPrefix(hint, "on nas-b: sudo btrmesh "))...)
	a.Must("policy", "edit", "everything", "--every", "2h") // reconciles at once
	a.Must("task", "run", "photos-raw-nas-b", "--wait")
	lab.WantSame(t, raw, strings.TrimSpace(b.Must("replica", "path", "photos/raw@nas-a")))
}

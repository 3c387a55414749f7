package restore

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// deleteShareWithExcludedParts deletes photos with two excluded parts, of which only raw was ever copied.
func deleteShareWithExcludedParts(a *meshtest.Member) {
	a.MustProtect(control.SetPolicy{Exclude: []string{"photos/raw", "photos/cache*"}})
	a.NewShare("photos/cache", map[string]string{"three": "never copied"})
	time.Sleep(time.Minute)
	a.Write("photos", map[string]string{"one": "newer"})
	a.WantSynced()
	a.DeleteShares("photos/cache", "photos/raw", "photos")
}

// namesCacheWithoutCommand reports whether a warning names the part that was never copied, and offers no restore of it.
func namesCacheWithoutCommand(warning string) bool {
	return strings.Count(warning, "cache") == 1 && strings.Contains(warning, "cache is left empty, because it was excluded")
}

// wantLastCopyOfRaw pastes the hint in a warning, and reads the restored part.
func wantLastCopyOfRaw(a *meshtest.Member, warning string) {
	a.T.Helper()
	hint := regexp.MustCompile(`sudo btrmesh restore (\S+) --as (\S+)`).FindStringSubmatch(warning)
	if hint == nil || !namesCacheWithoutCommand(warning) {
		a.T.Fatalf("the warning is %q", warning)
	}
	a.Check(a.RestoreAs(control.RestoreShare{Share: hint[1], As: hint[2]}))
	a.WantFile(hint[2], "two", "good")
}

func TestRestoreTask_LeadsToTheLastCopyOfAnExcludedPart(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		deleteShareWithExcludedParts(a)
		var last control.Operation
		a.Check(a.RestoreShare(a.Ctx(), control.RestoreShare{Share: "photos-nas-b", As: "back"}, func(o control.Operation) error {
			last = o
			return nil
		}))
		if last.Error != nil {
			a.T.Fatal(last.Error)
		}
		a.WantFile("back", "one", "newer")
		wantLastCopyOfRaw(a, last.Warning)
	})
}

func TestRollback_LeadsToTheLastCopyOfAnExcludedPart(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		deleteShareWithExcludedParts(a)
		last := a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: "latest"}))
		a.WantFile("photos", "one", "newer")
		wantLastCopyOfRaw(a, strings.Join(slices.Concat(last.Shares[0].Warnings, last.Warnings).Strings(), "\n"))
	})
}

func TestHolder_LeadsToTheLastCopyOfAnExcludedPart(t *testing.T) {
	for name, warningOf := range map[string]func(a, b *meshtest.Member) string{
		"failover": func(a, b *meshtest.Member) string {
			var warnings []string
			for _, share := range b.Succeeds(b.TryFailover(a)).Shares {
				warnings = append(warnings, share.Warnings.Strings()...)
			}
			return strings.Join(warnings, "\n")
		},
		"restore on the target": func(_, b *meshtest.Member) string {
			done, err := b.TryRestore(control.RestoreShare{Share: "photos@nas-a", As: "back"})
			b.Check(err)
			return done.Warning
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				deleteShareWithExcludedParts(a)
				a.Halt()
				time.Sleep(time.Minute)
				warning := warningOf(a, b)
				hint := regexp.MustCompile(`sudo btrmesh restore (\S+) --as ([\w-]+)`).FindStringSubmatch(warning)
				if hint == nil || !namesCacheWithoutCommand(warning) {
					b.T.Fatalf("the warning is %q", warning)
				}
				_, err := b.TryRestore(control.RestoreShare{Share: hint[1], As: hint[2]})
				b.Check(err)
				b.WantFile(hint[2], "two", "good")
			})
		})
	}
}

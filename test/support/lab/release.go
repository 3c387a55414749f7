package lab

import (
	"slices"
	"syscall"
	"testing"

	"btrmesh/test/support/daemon"
	"btrmesh/test/support/testtier"
)

// Release is an earlier version, whose data this one opens.
type Release struct{ Commit string }

// The releases, for tests that need a particular one.
var (
	Release07e4518  = Release{"07e4518"}
	ReleaseEca60df  = Release{"eca60df"}
	Release829dfe29 = Release{"829dfe29"}
	Release6018cfc7 = Release{"6018cfc7"}
)

// Releases returns all releases, oldest first.
func Releases() []Release {
	var all []Release
	for _, commit := range daemon.Releases {
		all = append(all, Release{commit})
	}
	return all
}

// ReleasesSince returns the release with the given commit and all later ones.
func ReleasesSince(tb testing.TB, commit string) []Release {
	tb.Helper()
	i := slices.Index(daemon.Releases, commit)
	if i < 0 {
		tb.Fatalf("%q is not a release", commit)
	}
	return Releases()[i:]
}

// NewestUnlessLong returns all given releases under test/run -long, and otherwise only the newest. It is for costly
// tests, which the newest release has passed against the others.
func NewestUnlessLong(releases []Release) []Release {
	return testtier.Choose(releases[len(releases)-1:], releases)
}

// EndsUnlessLong returns all given releases under test/run -long, and otherwise the oldest and the newest. The data of the
// oldest passes through every migration.
func EndsUnlessLong(releases []Release) []Release {
	return testtier.Choose(slices.Compact([]Release{releases[0], releases[len(releases)-1]}), releases)
}

// ForReleasesSince runs a parallel subtest for a release and the later ones, as [EndsUnlessLong] selects them.
func ForReleasesSince(t *testing.T, first Release, test func(*testing.T, Release)) {
	t.Helper()
	for _, r := range EndsUnlessLong(ReleasesSince(t, first.Commit)) {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// Binary returns the path of the release's program.
func (r Release) Binary(tb testing.TB) string {
	tb.Helper()
	path, err := daemon.BuildRelease(tb.Context(), r.Commit)
	if err != nil {
		tb.Fatal(err)
	}
	return path
}

// StartRelease starts the appliance with the daemon and the client of a release.
func (a *Appliance) StartRelease(r Release) {
	a.T.Helper()
	a.Binary = r.Binary(a.T)
	a.Start()
}

// Upgrade restarts the appliance with the current binary, as a package upgrade does.
func (a *Appliance) Upgrade() {
	a.T.Helper()
	a.Kill(syscall.SIGTERM)
	a.Binary = Program(a.T)
	a.Start()
}

// UpgradeTogether upgrades appliances so that none of them meets another with a different version.
func UpgradeTogether(all ...*Appliance) {
	for _, a := range all {
		a.Kill(syscall.SIGTERM)
	}
	for _, a := range all {
		a.Binary = Program(a.T)
		a.Start()
	}
}

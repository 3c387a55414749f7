package ownersim

import (
	"os"
	"path"

	"btrmesh/mesh/control"
)

// testRestore expects a test restore of a share's label to deliver its content from a copy. Simulated pools have no
// directory to restore into, so there it only plans the test.
func (s *sim) testRestore() bool {
	share, ok := s.outermost()
	if !ok {
		return false
	}
	s.note(s.at, "test a restore of %s", share.Path)
	req := control.TestRestore{Path: path.Join(share.Path, labelFile), To: s.t.TempDir(), Dry: control.Dry{DryRun: s.Virtual}}
	test, err := call(s.t.Context(), s.at, control.RouteFileTest, "", req)
	s.must(err)
	if test.TakenAt.IsZero() || path.Dir(test.To) != req.To {
		s.fail("the test restore used no snapshot or another directory: %+v", test)
	}
	if s.Virtual {
		return true
	}
	got, err := os.ReadFile(test.To)
	s.must(err)
	if want := share.Files[labelFile]; string(got) != want {
		s.fail("the test restore delivered %q, want %q", got, want)
	}
	return true
}

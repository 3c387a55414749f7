package ownersim

import (
	"maps"
	"os"
	"path"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
)

// testRestore expects a test restore of a share's label to deliver its content from a copy. Simulated pools have no
// directory to restore into, so there it only plans the test.
func (s *sim) testRestore() bool {
	share, ok := s.outermost()
	if !ok {
		return false
	}
	s.rehearseRecovery()
	s.note(s.at, "test a restore of %s", share.Path)
	req := fileapi.TestRestore{Path: path.Join(share.Path, labelFile), To: s.t.TempDir(), DryRun: s.Virtual}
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

// rehearseRecovery tests every place. A place may fail, but the test must not create or change a share.
func (s *sim) rehearseRecovery() {
	s.note(s.at, "test a recovery")
	contents := func() map[string]content {
		s.observe()
		byPath := map[string]content{}
		for _, share := range s.disks.shares(s.at) {
			byPath[share.Path] = share.content
		}
		return byPath
	}
	before := contents()
	if test, err := call(s.t.Context(), s.at, control.RouteRecoveryTest, "", control.Recover{}); err == nil && test.Error == nil {
		s.Tally.add("checked: rehearsed recovery")
	}
	if after := contents(); !maps.Equal(before, after) {
		s.fail("a recovery test changed the shares from %v to %v", before, after)
	}
}

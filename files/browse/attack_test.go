package browse

import (
	"testing"

	"btrmesh/files/fileapi"
)

func TestRestore_DuringAnAttackBringsReadableVersions(t *testing.T) {
	for name, c := range map[string]struct {
		req  fileapi.RestoreFile
		want string
	}{
		"file":          {fileapi.RestoreFile{Path: "photos/d/letter"}, "./d/letter=readable"},
		"new file":      {fileapi.RestoreFile{Path: "photos/d/new"}, "./d/new=later"},
		"folder":        {fileapi.RestoreFile{Path: "photos/d"}, "./d/letter=readable"},
		"missing files": {fileapi.RestoreFile{Path: "photos"}, "./d/letter=readable ./d/new=later"},
		"chosen time":   {fileapi.RestoreFile{Path: "photos/d/letter", At: nameOfDay(2)}, "./d/letter=scrambled"},
	} {
		f := newFixture(t, "mkdir d; echo readable >d/letter", "mkdir d; echo scrambled >d/letter; echo later >d/new", "true")
		f.Shares[0].BeforeAttack = nameOfDay(1)
		err := f.restore(t.Context(), c.req)
		if got := f.shell(f.share, listFiles); err != nil || got != c.want {
			t.Errorf("%s: restored %s, %v; want %s", name, got, err, c.want)
		}
	}
}

//go:build root

package browse

import (
	"flag"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/accident"
)

var accidents = flag.Int("browse.seeds", 3, "seeds of TestRestore_EveryRouteGivesTheSameTree")

// accidentLab is a share in which the folder d has lost its files in an accident, and has then been deleted.
type accidentLab struct {
	*scopeLab
	whole string // a copy of the share in which the files only move
}

func newAccident(t *testing.T, seed uint64) accidentLab {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 1))
	a := accidentLab{scopeLab: newScopeLab(t), whole: t.TempDir() + "/whole"}
	scripts := accident.New(seed)
	a.shell(a.share, scripts.Setup+"; cp -a . "+a.whole)
	for _, step := range scripts.Steps {
		a.replicate([][]*Local{{a.target}, {a.target, a.source}}[random.IntN(2)]...)
		a.shell(a.share, step.Script)
		a.shell(a.whole, step.Moves)
	}
	a.replicate(a.target, a.source)
	a.shell(a.share, "rm -r d")
	return a
}

//test:full
func TestRestore_EveryRouteGivesTheSameTree(t *testing.T) {
	restoreEach := func(a accidentLab, reqs ...fileapi.RestoreFile) {
		for _, req := range reqs {
			a.mustRestore(req)
		}
	}
	routes := map[string]func(accidentLab){
		"share":     func(a accidentLab) { restoreEach(a, fileapi.RestoreFile{Path: "photos"}) },
		"since":     func(a accidentLab) { restoreEach(a, fileapi.RestoreFile{Path: "photos", Since: nameOfDay(1)}) },
		"folder":    func(a accidentLab) { restoreEach(a, fileapi.RestoreFile{Path: "photos/d"}) },
		"elsewhere": func(a accidentLab) { restoreEach(a, fileapi.RestoreFile{Path: "photos/d", To: a.share + "/d"}) },
		"selection": func(a accidentLab) {
			var only []string
			for line := range strings.SplitSeq(a.shell(a.whole, `find d -type f -printf '%p,'`), ",") {
				only = append(only, path.Clean(line))
			}
			restoreEach(a, fileapi.RestoreFile{Path: "photos", Only: only[:len(only)-1]})
		},
		"download": func(a accidentLab) {
			got, archive := httptest.NewRecorder(), a.t.TempDir()+"/d.tar"
			a.must(control.ServeDownload(got, get(a.t), fileapi.DownloadFile{Path: "photos/d"}, a.Download))
			a.must(os.WriteFile(archive, got.Body.Bytes(), 0o600))
			a.shell(a.share, "tar --numeric-owner -xf "+archive)
		},
	}
	for seed := range uint64(*accidents) {
		a := newAccident(t, seed)
		want := strings.Fields(a.shell(a.whole, accident.DescribeTree))
		for name, restore := range routes {
			restore(a)
			if diff := cmp.Diff(want, strings.Fields(a.shell(a.share, accident.DescribeTree))); diff != "" {
				t.Errorf("seed %d, %s: (-want +got)\n%s", seed, name, diff)
			}
			a.shell(a.share, "rm -r d")
		}
	}
}

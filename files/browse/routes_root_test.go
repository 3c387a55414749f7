//go:build root

package browse

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
)

var accidents = flag.Int("browse.seeds", 3, "seeds of TestRestore_EveryRouteGivesTheSameTree")

// describeTree prints each path with its owner and mode, and each file with its content, time and number of names.
const describeTree = `find . -mindepth 1 -type d -printf '%p %U %m\n' -o \
	-type f -printf '%p %U %m %n %T@ ' -exec cat {} ';' | sort | tr ' ' :`

// accident is a folder whose files are deleted and moved at random, over several runs.
type accident struct {
	*scopeLab
	whole string // a copy of the share in which the files only move
}

func newAccident(t *testing.T, seed uint64) accident {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	a := accident{scopeLab: newScopeLab(t), whole: t.TempDir() + "/whole"}
	dirs := []string{"d", "d/a", "d/a/deep", "d/a/deep/er", "d/b", "d/b c"}
	script := "mkdir elsewhere"
	var movable, files []string
	for i, dir := range dirs {
		script += fmt.Sprintf("; mkdir -m 7%d0 '%s'; chown %d '%[2]s'; echo stays >'%[2]s/last'", i, dir, 100+i)
	}
	for i := range 40 {
		name := fmt.Sprint(dirs[random.IntN(len(dirs))], "/file", i)
		script += fmt.Sprintf("; echo %d >'%s'; chown %[1]d '%[2]s'", i, name)
		files = append(files, name)
		if random.IntN(5) > 0 {
			movable = append(movable, name)
			continue
		}
		link := fmt.Sprint(dirs[random.IntN(len(dirs))], "/link", i)
		script += fmt.Sprintf("; ln '%s' '%s'", name, link)
		files = append(files, link)
	}
	a.shell(a.share, script)
	a.shell(a.share, "cp -a . "+a.whole)
	random.Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	for run := range slices.Chunk(files[:36], 9) {
		a.replicate([][]*Local{{a.target}, {a.target, a.source}}[random.IntN(2)]...)
		for _, name := range run {
			if !slices.Contains(movable, name) || random.IntN(3) > 0 {
				a.shell(a.share, "rm '"+name+"'")
				continue
			}
			move := fmt.Sprintf("mv '%s' elsewhere", name)
			a.shell(a.share, move)
			a.shell(a.whole, move)
		}
	}
	a.replicate(a.target, a.source)
	a.shell(a.share, "rm -r d")
	return a
}

//test:full
func TestRestore_EveryRouteGivesTheSameTree(t *testing.T) {
	restoreEach := func(a accident, reqs ...fileapi.RestoreFile) {
		for _, req := range reqs {
			a.mustRestore(req)
		}
	}
	routes := map[string]func(accident){
		"share":     func(a accident) { restoreEach(a, fileapi.RestoreFile{Path: "photos"}) },
		"since":     func(a accident) { restoreEach(a, fileapi.RestoreFile{Path: "photos", Since: nameOfDay(1)}) },
		"folder":    func(a accident) { restoreEach(a, fileapi.RestoreFile{Path: "photos/d"}) },
		"elsewhere": func(a accident) { restoreEach(a, fileapi.RestoreFile{Path: "photos/d", To: a.share + "/d"}) },
		"selection": func(a accident) {
			var only []string
			for line := range strings.SplitSeq(a.shell(a.whole, `find d -type f -printf '%p,'`), ",") {
				only = append(only, path.Clean(line))
			}
			restoreEach(a, fileapi.RestoreFile{Path: "photos", Only: only[:len(only)-1]})
		},
		"download": func(a accident) {
			got, archive := httptest.NewRecorder(), a.t.TempDir()+"/d.tar"
			a.must(control.ServeDownload(got, get(a.t), fileapi.DownloadFile{Path: "photos/d"}, a.Download))
			a.must(os.WriteFile(archive, got.Body.Bytes(), 0o600))
			a.shell(a.share, "tar --numeric-owner -xf "+archive)
		},
	}
	for seed := range uint64(*accidents) {
		a := newAccident(t, seed)
		want := strings.Fields(a.shell(a.whole, describeTree))
		for name, restore := range routes {
			restore(a)
			if diff := cmp.Diff(want, strings.Fields(a.shell(a.share, describeTree))); diff != "" {
				t.Errorf("seed %d, %s: (-want +got)\n%s", seed, name, diff)
			}
			a.shell(a.share, "rm -r d")
		}
	}
}

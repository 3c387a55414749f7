//go:build root

package browse

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

const movedFiles = `mkdir -p album/day2 album/empty inbox kept; cd album; for n in a b day2/c; do head -c 9000 /dev/urandom >$n; done
	cd ../inbox; echo one >x; head -c 9000 /dev/urandom >y; : >zero; ln -s x link; echo last >z`

// fatesIn lists the missing paths of the share, each with its destination.
func (l *scopeLab) fatesIn(limit int) string {
	l.t.Helper()
	var fates []string
	req := fileapi.ListFiles{Path: "photos", Deleted: true, Recursive: true, Moves: true, Limit: limit}
	for isFirst := true; isFirst || req.After != ""; isFirst = false {
		list, err := l.List(l.t.Context(), req)
		l.must(err)
		for _, e := range list.Entries {
			fates = append(fates, strings.TrimSuffix(e.Path+">"+e.MovedTo, ">"))
		}
		req.After = list.Next
	}
	return strings.Join(fates, " ")
}

// The steps of a case are separated by snapshots.
var moveCases = map[string]struct {
	steps []string
	want  string
}{
	"file":         {[]string{"mv inbox/y kept/new; rm inbox/x"}, "inbox/x inbox/y>kept/new"},
	"without data": {[]string{"mv inbox/zero inbox/link kept"}, "inbox/link>kept/link inbox/zero>kept/zero"},
	"album":        {[]string{"mv album kept/Italy"}, "album>kept/Italy"},
	"twice":        {[]string{"mv inbox/y kept/1", "mv kept/1 kept/2"}, "inbox/y>kept/2 kept/1>kept/2"},
	"new mode":     {[]string{"mv inbox/y kept; chmod 600 kept/y"}, "inbox/y>kept/y"},
	"scattered": {
		[]string{"mv album/a kept; mv album/b album/day2 inbox; rm -r album"},
		"album/a>kept/a album/b>inbox/b album/day2>inbox/day2 album/empty",
	},
	"deleted after":           {[]string{"mv album Italy", "rm Italy/b"}, "Italy/b album>Italy"},
	"deleted after two moves": {[]string{"mv album Italy", "mv Italy Rome", "rm Rome/b"}, "Italy>Rome Rome/b album>Rome"},
	"album deleted after":     {[]string{"mv album Italy", "rm -r Italy"}, "Italy album>Italy"},
	"edited, then deleted":    {[]string{"mv inbox/y kept", "echo more >>kept/y", "rm kept/y"}, "inbox/y kept/y"},
	"deleted and restored":    {[]string{"mv album Italy", "rm Italy/b", "cp -a ../s2/Italy/b Italy"}, "album>Italy"},
	"links deleted in turn":   {[]string{"ln inbox/y kept/y", "rm inbox/y", "rm kept/y"}, "inbox/y kept/y"},
	"emptied recycle bin":     {[]string{"mkdir .trash; mv inbox/y .trash", "rm .trash/y"}, ".trash/y inbox/y"},
	"deleted before":          {[]string{"rm album/b", "mv album Italy"}, "album/a>Italy/a album/b album/day2>Italy/day2 album/empty"},
	"edited":                  {[]string{"mv inbox/y kept", "echo more >>kept/y"}, "inbox/y"},
	"edited in place, keeping size and time": {
		[]string{"mv inbox/x inbox/y kept", `cd kept; for n in x y; do
			touch -r $n t; echo two | dd of=$n conv=notrunc; touch -r t $n; done; rm t`},
		"inbox/x inbox/y",
	},
	"replaced by an editor": {[]string{"mv inbox/x kept", "echo two >t; touch -r kept/x t; mv t kept/x"}, "inbox/x"},
	"reused inode number":   {[]string{"touch -r inbox/z kept; rm inbox/z", "echo next >new; touch -r kept new; mv new kept"}, "inbox/z"},
	"equal copy":            {[]string{"cp -a inbox/zero kept; rm inbox/zero"}, "inbox/zero"},
	"older hard link":       {[]string{"ln inbox/y kept/y", "rm inbox/y"}, "inbox/y"},
	"recycle bin":           {[]string{"mkdir '#recycle'; mv album inbox/y '#recycle'"}, "album inbox/y"},
}

func TestList_TellsMovedFromDeleted(t *testing.T) {
	for name, c := range moveCases {
		for _, onlyOnTarget := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/only on target=", onlyOnTarget), func(t *testing.T) {
				l := newScopeLab(t)
				holders := []*Local{l.target, l.source}
				if onlyOnTarget {
					holders = holders[:1]
				}
				l.shell(l.share, movedFiles)
				for _, step := range c.steps {
					l.replicate(holders...)
					l.shell(l.share, step)
				}
				if got := l.fatesIn(0); got != c.want && !onlyOnTarget {
					t.Errorf("before the next snapshot: got %s, want %s", got, c.want)
				}
				l.replicate(l.target, l.source)
				for _, limit := range []int{0, 1} {
					if got := l.fatesIn(limit); got != c.want {
						t.Errorf("pages of %d: got %s, want %s", limit, got, c.want)
					}
				}
				l.wantNoContentLost()
			})
		}
	}
}

// wantNoContentLost restores the missing files except the moved ones. The share must then have the content of every path in
// its last version.
func (l *scopeLab) wantNoContentLost() {
	l.t.Helper()
	const sums = "find . -type f | xargs md5sum"
	wanted := map[string]string{}
	for day := 1; day <= l.days; day++ {
		for pair := range slices.Chunk(strings.Fields(l.shell(fmt.Sprint(l.share, "/../s", day), sums)), 2) {
			wanted[pair[1]] = pair[0]
		}
	}
	before := l.fatesIn(0)
	l.mustRestore(fileapi.RestoreFile{Path: "photos"})
	present := l.shell(l.share, sums)
	for name, sum := range wanted {
		if !strings.Contains(present, sum) {
			l.t.Errorf("the content of %s is lost", name)
		}
	}
	for fate := range strings.FieldsSeq(before) {
		name, _, isMoved := strings.Cut(fate, ">")
		if exists := l.shell(l.share, "ls -d "+name+" 2>/dev/null || true") != ""; exists == isMoved {
			l.t.Errorf("%s: exists is %t after the restore", fate, exists)
		}
	}
}

func TestRestore_MovedFilesStaySingle(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		req    fileapi.RestoreFile
		want   string
	}{
		"missing files":  {"rm inbox/x", fileapi.RestoreFile{}, "link x z zero"},
		"since":          {"rm inbox/x", fileapi.RestoreFile{Since: "latest"}, "link x z zero"},
		"at a time":      {"rm inbox/x", fileapi.RestoreFile{At: "latest"}, "link x z zero"},
		"deleted folder": {"rm -r inbox", fileapi.RestoreFile{}, "link x z zero"},
		"both places":    {"rm inbox/x", fileapi.RestoreFile{SkipMoved: new(false)}, "link x y z zero"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newScopeLab(t)
			l.shell(l.share, movedFiles)
			l.replicate(l.source)
			l.shell(l.share, "mv inbox/y kept; "+c.script)
			c.req.Path = "photos/inbox"
			result := l.mustRestore(c.req)
			want := []fileapi.MovedPath{{Path: "y", MovedTo: l.share + "/kept/y"}}
			if got := l.shell(l.share, "ls -A inbox"); got != c.want || !slices.Equal(result.Moved, want) {
				t.Errorf("inbox has %s, want %s; result: %+v", got, c.want, result)
			}
		})
	}
}

func TestRestore_RefusesRenamedFolder(t *testing.T) {
	l := newScopeLab(t)
	l.shell(l.share, movedFiles)
	l.replicate(l.source)
	l.shell(l.share, "mv inbox post")
	err := l.restore(t.Context(), fileapi.RestoreFile{Path: "photos/inbox"})
	if got := l.shell(l.share, "ls -A"); err == nil || !strings.Contains(problem.AsError(err).Text(), "/post/") || got != "album kept post" {
		t.Errorf("the share has %s, error %v", got, err)
	}
	l.mustRestore(fileapi.RestoreFile{Path: "photos/inbox", SkipMoved: new(false)})
	l.shell(l.share, "diff -r inbox post")
}

func TestList_CallsNothingMovedInACopyOfTheShare(t *testing.T) {
	l := newScopeLab(t)
	l.shell(l.share, movedFiles)
	l.replicate(l.source, l.target)
	l.disk.shell("mv share old; btrfs subvolume create share; cp -a old/inbox old/kept share; cp -a old/album share/Italy")
	if got := l.fatesIn(0); got != "album" {
		t.Errorf("got %s", got)
	}
}

func TestRestore_FileThatMovedAndWasDeletedReturnsOnce(t *testing.T) {
	l := newScopeLab(t)
	l.shell(l.share, "mkdir old; echo 1 >old/lost; echo 22 >old/moved")
	for _, step := range []string{"rm old/lost; mv old new", "rm new/moved"} {
		l.replicate(l.target, l.source)
		l.shell(l.share, step)
	}
	l.mustRestore(fileapi.RestoreFile{Path: "photos/old"})
	l.mustRestore(fileapi.RestoreFile{Path: "photos/new"})
	if got := l.shell(l.share, listFiles); got != "./new/moved=22 ./old/lost=1" {
		t.Errorf("restored %s", got)
	}
}

func TestList_MarksARenamedFolderAsMoved(t *testing.T) {
	l := newScopeLab(t)
	l.shell(l.share, movedFiles)
	l.replicate(l.source, l.target)
	l.shell(l.share, "mv album Italy; mv inbox/y .; rm -r inbox kept")
	list, err := l.List(t.Context(), fileapi.ListFiles{Path: "photos", Compare: true})
	l.must(err)
	var got []string
	for _, e := range list.Entries {
		if e.Since == fileapi.FileDeleted {
			got = append(got, fmt.Sprintf("%s>%s %t", e.Path, e.MovedTo, e.PartlyMoved))
		}
	}
	if want := []string{"album>Italy false", "inbox> true", "kept> false"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDownloadZip_LeavesOutMovedFilesUnlessAllHaveMoved(t *testing.T) {
	l := newScopeLab(t)
	l.shell(l.share, "mkdir trip renamed; echo 1 >trip/a; echo 2 >trip/b; echo 3 >renamed/c")
	l.replicate(l.source, l.target)
	l.shell(l.share, "mv trip/a .; rm -r trip; mv renamed new")
	if got := l.filesInZip("photos/trip"); !strings.HasSuffix(got, "trip/a is left out, because it has only moved to a trip/b=2") {
		t.Errorf("the deleted folder has %s", got)
	}
	if got := l.filesInZip("photos/renamed"); got != "renamed/c=3" {
		t.Errorf("the renamed folder has %s", got)
	}
}

func TestRestore_FileThatMovedAfterItsRestoreStaysSingle(t *testing.T) {
	for script, want := range map[string]string{
		"mv inbox/y kept":                  "inbox/y>kept/y",
		"mv album kept/Italy":              "album>kept/Italy",
		"mv inbox/y kept; echo 1 >>kept/y": "inbox/y",
		"cp -a inbox/y kept; rm inbox/y":   "inbox/y",
		"rm inbox/twin":                    "inbox/twin",
	} {
		t.Run(script, func(t *testing.T) {
			l := newScopeLab(t)
			l.shell(l.share, movedFiles+"; ln x twin")
			l.replicate(l.source, l.target)
			l.shell(l.share, "rm -r album inbox")
			l.restoreAsJob(true, fileapi.RestoreFile{Path: "photos"})
			l.shell(l.share, script)
			for _, when := range []string{"before", "after"} {
				if got := l.fatesIn(0); got != want {
					t.Errorf("%s the next snapshot: got %s, want %s", when, got, want)
				}
				l.replicate(l.source, l.target)
			}
			l.wantNoContentLost()
		})
	}
}

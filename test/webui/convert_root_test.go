//go:build root

package webui

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestWeb_ConvertsAFolder(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	a.InPool("mkdir 'my music'; echo song > 'my music/song'; ln 'my music/song' outside")
	a.Must("protect")
	folder := filepath.Join(a.Pool.Path(), "my music")
	a.Refuses(6, "hard link outside", "share", "convert", folder)
	a.InPool("rm outside")
	song, err := os.OpenFile(folder+"/song", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	a.Refuses(6, "open for writing", "share", "convert", folder, "--dry-run")
	if err := song.Close(); err != nil {
		t.Fatal(err)
	}

	cookie := a.LogIn()
	if page := a.Page("/shares", cookie); !strings.Contains(page, "Convert a folder…") {
		t.Errorf("the page has no button:\n%s", page)
	}
	if page := a.Page("/?do=convert&folder="+url.QueryEscape(folder), cookie); !strings.Contains(page, "1 file") {
		t.Errorf("the form has no preview:\n%s", page)
	}
	a.Submit("/", cookie, url.Values{"do": {"convert"}, "folder": {folder}})
	a.Eventually(lab.Patience, "the folder is a share", func() bool { return strings.Contains(a.Must("share", "list"), "my music") })
	a.WantInPool("my music/song", "song")
}

//test:full
func TestWeb_ConvertsAFolderWhoseNameEndsInASpace(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	a.InPool("mkdir music 'music '; echo song > 'music /song'")
	a.Start()
	a.Submit("/", a.LogIn(), url.Values{"do": {"convert"}, "folder": {a.Pool.Path() + "/music "}})
	a.Eventually(lab.Patience, "a folder is a share", func() bool { return strings.Contains(a.Must("share", "list"), "music") })
	a.InPool("btrfs subvolume show 'music ' && ! btrfs subvolume show music")
}

//test:full
func TestStatus_NamesTheTopBeforeAnyPolicy(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	a.InPool("mkdir music; echo song > music/song")
	a.Start()
	if stdout, stderr, _ := a.Run("status"); !strings.Contains(stdout+stderr, "_top") {
		t.Errorf("status does not name the top:\n%s%s", stdout, stderr)
	}
}

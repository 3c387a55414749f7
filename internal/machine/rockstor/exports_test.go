package rockstor

import (
	"fmt"
	"io/fs"
	"testing"
	"testing/fstest"
)

func TestExports(t *testing.T) {
	samba := &fstest.MapFile{Data: []byte(`stray = line
[global]
    log level = 3
[photos2]
;   path = /mnt2/photos
    path = /mnt2/photos2
[photos]
    path = /mnt2/photos
    guest ok = no
####END: Rockstor SAMBA CONFIG####
[raw]
Path="/mnt2/photos/raw/"`)}
	nfs := &fstest.MapFile{Data: []byte("/export/photos2 *(ro)\n\n/export/photos *(ro) \\\n pc(rw) \n")}
	const sections = `{Samba [photos] [path = /mnt2/photos guest ok = no]} {Samba [raw] [Path="/mnt2/photos/raw/"]}`
	const entry = "{NFS /export/photos [*(ro) pc(rw)]}"
	for name, c := range map[string]struct {
		root  fstest.MapFS
		want  string
		fails bool
	}{
		"no files":   {},
		"both":       {root: fstest.MapFS{"etc/samba/smb.conf": samba, "etc/exports": nfs}, want: sections + " " + entry},
		"unreadable": {root: fstest.MapFS{"etc/samba/smb.conf": {Mode: fs.ModeDir}, "etc/exports": nfs}, want: entry, fails: true},
	} {
		if got, err := Exports(c.root, "photos"); fmt.Sprint(got) != "["+c.want+"]" || (err != nil) != c.fails {
			t.Errorf("%s: got %v, %v; want %s", name, got, err, c.want)
		}
	}
}

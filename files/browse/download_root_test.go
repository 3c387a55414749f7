//go:build root

package browse

import (
	"net/http/httptest"
	"os"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
)

//test:full
func TestDownload_UnpacksWithRealPrograms(t *testing.T) {
	f := newFixture(t, `mkdir d; cd d; odd=$(printf 'caf\351'); long=$(printf %0200d 0)
		echo secret >private; chmod 600 private; setfacl -m u:1234:rw private
		mkdir shared $long; setfacl -m g:77:rx,d:u:1234:rwx shared; touch shared/inherited
		echo odd >$odd; ln $odd z-link; ln -s $odd symlink; echo long >$long/$long; echo unicode >é
		for name in holes holes-$odd; do
			echo first >$name; truncate -s 100M $name; echo middle >>$name; truncate -s 200M $name
		done
		ln holes holes-again; truncate -s 9M only-hole; truncate -s 2M late; echo end >>late
		mknod device c 4000 1000000; mkfifo fifo; touch -d '1960-01-01 00:00:00' old; chown 3000000000:3000000001 old`)
	got := httptest.NewRecorder()
	if err := control.ServeDownload(got, get(t), fileapi.DownloadFile{Path: "photos/d"}, f.Download); err != nil {
		t.Fatal(err)
	}
	if got.Body.Len() > 1<<20 {
		t.Errorf("the archive has %d bytes, so it includes holes", got.Body.Len())
	}
	if err := os.WriteFile(f.dir+"/d.tar", got.Body.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	const describe = `export LC_ALL=C; find d | sort | xargs stat -c '%N %f %u %g %h %t %T %y'
		find d ! -type l | sort | xargs getfacl -n; find d -type f | sort | xargs cksum`
	want := f.shell(f.dirs[f.local.snapshots[0].Origin], describe)
	for _, unpack := range []string{"tar --acls --xattrs --numeric-owner", "tar --acls --xattrs --xattrs-include='*'", "bsdtar"} {
		dir := t.TempDir()
		f.shell(dir, "LC_ALL=C.UTF-8 "+unpack+" -xf "+f.dir+"/d.tar")
		if got := f.shell(dir, describe); got != want {
			t.Errorf("%s unpacked\n%s\nwant\n%s", unpack, got, want)
		}
		f.shell(dir, `test $(du -sk d | cut -f1) -lt 1024`)
	}
	if mode := f.shell(t.TempDir(), "tar -xf "+f.dir+"/d.tar d/private 2>/dev/null; stat -c %a d/private"); mode != "600" {
		t.Errorf("without its ACL, a private file has the mode %s", mode)
	}
}

func TestDownload_NamesNestedSubvolumeWithoutCopy(t *testing.T) {
	l := newSearchLab(t)
	l.shell("touch share/file; btrfs subvolume create share/vm; touch share/vm/disk; btrfs subvolume snapshot -r share s")
	f := newFixture(t)
	f.addSnapshot(l.pool.Path() + "/s")
	got := httptest.NewRecorder()
	if err := control.ServeDownload(got, get(t), fileapi.DownloadFile{Path: "photos"}, f.Download); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(f.dir+"/photos.tar", got.Body.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	const want = "photos/ photos/file photos/vm/ photos.WARNINGS.txt Warnings about photos from snapshot 20261201T120000Z: " +
		"- the nested subvolume vm is left empty, because no copy of it was found"
	if got := f.shell(f.dir, "tar -tf photos.tar; tar -xOf photos.tar photos.WARNINGS.txt"); got != want {
		t.Errorf("the archive has %q", got)
	}
}

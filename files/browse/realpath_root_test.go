//go:build root

package browse

import (
	"testing"

	"btrmesh/files/fileapi"
)

func TestRestore_FindsAShareThatIsMountedInAnother(t *testing.T) {
	for _, outer := range []string{"usb", "tank/system"} {
		t.Run(outer, func(t *testing.T) {
			f := newFixture(t, "echo 1 >a")
			f.mount("mkdir -p tank/system/home; mount --bind --make-private tank/system usb")
			f.shell(f.dir, "mount --bind tank/photos "+outer+"/home")
			defer f.shell(f.dir, "umount "+outer+"/home")
			system := f.dir + "/tank/system"
			f.Shares = append(f.Shares, Share{Name: "system", Dir: system, Addresses: []string{"system", system}, Locations: f.Shares[0].Locations})

			f.mustRestore(fileapi.RestoreFile{Path: f.dir + "/" + outer + "/home/a"})
			if got := f.shell(f.share, listFiles); got != "./a=1" {
				t.Errorf("the share has %q, want ./a=1", got)
			}
		})
	}
}

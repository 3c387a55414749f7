//go:build root

package restore

import (
	"testing"

	"btrmesh/test/support/lab"
)

// A slow deletion spans several runs, so the last snapshot that has a folder has only the rest of it.
//
//test:full
func TestRestore_FolderThatWasDeletedDuringSeveralRuns(t *testing.T) {
	f := lab.NewFileLab(t, 1<<30)
	a := f.A
	f.Shell(`mkdir -p Wedding/{drafts,mixed}; btrfs subvolume create Wedding/raw; btrfs subvolume create Wedding/video
		btrfs subvolume create scans
		for name in Wedding/{1,2,3,4,best,draft,drafts/a,mixed/{gone,moved},raw/{r,s},video/v} scans/{x,y}; do echo $name >$name; done
		mkdir keep; for n in {1..100}; do echo $n >keep/$n; done`)
	vault := lab.MountExt4(t, "256M") + "/vault"
	a.Must("vault", "add", "usb", vault, "--key-file", a.Dir+"/usb.key")
	a.Must("protect", "--to", "nas-b", "--to", "usb", "--keep-source", "1", "--keep-target", "30", "--every", "1d")
	a.Must("sync")
	for _, script := range []string{
		"cd Wedding; mv best mixed/moved ..; mv draft final; mv drafts proofs; rm -r 1 2 mixed raw/r ../scans/x; btrfs subvolume delete video",
		"rm -r Wedding/{3,4,final,proofs,raw/s}",
		"btrfs subvolume delete Wedding/raw scans; rmdir Wedding",
	} {
		f.Shell(script)
		a.Run("sync") // the tasks of the deleted parts fail, and the others run
	}

	wantAll := func(dir string) {
		t.Helper()
		f.Shell(`cd ` + dir + `; set -x; test "$(find . -type f | sort | xargs)" = './1 ./2 ./3 ./4 ./final ./mixed/gone ./proofs/a ./raw/r ./raw/s ./video/v'
			test "$(cat 1 final raw/r video/v | xargs)" = 'Wedding/1 Wedding/draft Wedding/raw/r Wedding/video/v'`)
	}
	const earlier = "12 paths from earlier snapshots"
	wantPrinted(t, a.Must("restore", "photos/Wedding", "--dry-run"), earlier)
	for name, restore := range map[string]func(to string){
		"restore":    func(to string) { a.Must("restore", "photos/Wedding", "--to", to) },
		"since":      func(to string) { a.Must("restore", "photos/Wedding", "--since", "yesterday", "--to", to) },
		"on the NAS": func(to string) { f.B.Must("restore", "photos/Wedding", "--to", to) },
		"from the vault": func(to string) {
			a.Must("restore", "photos/Wedding", "--from", vault, "--key-file", a.Dir+"/usb.key", "--to", to)
		},
	} {
		t.Log(name)
		to := t.TempDir() + "/Wedding"
		restore(to)
		wantAll(to)
	}
	wantPrinted(t, a.Must("restore", "photos/Wedding"), earlier)
	wantAll("Wedding")

	a.Must("restore", "photos/scans", "--to", f.Share+"/scans")
	f.Shell(`test "$(cat scans/* | xargs)" = 'scans/x scans/y'`)
}

//go:build root

package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// shortDay keeps one snapshot of a day, and deleted files for the whole 30 days.
const shortDay = "last=1,daily=30"

//test:full
func TestDeletedFiles_ReturnFromAPoolAndAVault(t *testing.T) {
	f := lab.NewFileLab(t, 1<<30)
	a := f.A
	f.Shell(`btrfs subvolume create raw; mkdir keep; for n in {1..100}; do echo $n >keep/$n; done`)
	vault, key := lab.MountExt4(t, "256M")+"/vault", a.Dir+"/usb.key"
	a.Must("vault", "add", "usb", vault, "--key-file", key)
	a.Must("protect", "--to", "nas-b", "--to", "usb", "--keep-source", "1", "--keep-target", shortDay, "--every", "1d")
	a.Must("sync")
	run := func(script string) {
		t.Helper()
		f.Shell(script)
		a.Must("sync")
	}
	run(`mkdir -p brief/empty renamed; head -c 3M /dev/urandom >brief/film; truncate -s 64M brief/sparse; ln brief/film brief/link
		ln -s film brief/symlink; mkfifo brief/fifo; chown 1234:5678 brief/film; chmod 2750 brief; chattr +C brief/empty
		touch brief/disk; chattr +C brief/disk; echo blocks >brief/disk
		echo first >note; echo moved >renamed/moved; echo gone >renamed/gone; echo part >raw/part`)
	want := lab.DigestOf(t, f.Share+"/brief")
	run(`rm -r brief raw/part; echo second >note; mv renamed other; rm other/gone`)
	run(`rm note`)
	run(`mkdir note; echo inner >note/inner`)
	run(`rm -r note`)
	run(`echo last >raw/last`)
	if snapshots := f.B.SnapshotNames("photos@nas-a"); len(snapshots) > 2 {
		t.Fatalf("retention has kept %q", snapshots)
	}

	for name, restore := range map[string]func(args ...string) string{
		"on the source": func(args ...string) string { return a.Must(args...) },
		"on the NAS":    func(args ...string) string { return f.B.Must(args...) },
		"from the disk": func(args ...string) string { return a.Must(append(args, "--from", f.B.Pool.Path())...) },
		"from the vault": func(args ...string) string {
			return a.Must(append(args, "--from", vault, "--key-file", key)...)
		},
	} {
		t.Log(name)
		to := a.Pool.Path() + "/" + strings.ReplaceAll(name, " ", "-")
		restore("restore", "photos/brief", "--to", to)
		if diff := btrfstest.Diff(want, lab.DigestOf(t, to)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		f.Shell(`lsattr -l ` + to + `/disk | grep No_COW`)
		for path, content := range map[string]string{"raw/part": "part", "renamed/gone": "gone", "note/inner": "inner"} {
			restore("restore", "photos/"+path, "--to", to+"/"+content)
			f.Shell(fmt.Sprintf(`test "$(cat %s/%s)" = %[2]s`, to, content))
		}
		wantPrinted(t, restore("file", "find", "part", "--in", "photos"), "raw/part")
		if found := restore("file", "find", "moved", "--in", "photos"); strings.Contains(found, "renamed/moved") {
			t.Errorf("%s: a moved file is kept as deleted:\n%s", name, found)
		}
	}
	a.Must("restore", "photos")
	f.Shell(`test "$(cat raw/part renamed/gone | xargs)" = 'part gone'; test -s brief/film`)

	a.Must("sync") // the restore has started a run
	lab.Restic(t, vault, key, nil, "check", "--read-data")
	byRestic := t.TempDir()
	lab.Restic(t, vault, key, nil, "restore", "latest", "--path", "/.btrmesh-deleted/photos", "--target", byRestic)
	f.Shell(`cmp brief/film ` + byRestic + `/.btrmesh-deleted/photos/*/*/brief/film`)
	a.Must("vault", "check", "usb")

	wantPrinted(t, f.B.Must("space"), "deleted files")
	f.B.Must("snapshot", "delete", "photos@nas-a", "--before", "latest", "--yes")
	f.B.InPool(`test -z "$(find .btrmesh/deleted -type f)"`)
}

//test:full
func TestSnapshotDelete_NamesMovedFilesThatLoseTheirOnlyBackup(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	a.MakeShares("photos", "archive")
	a.InPool(`head -c 150M /dev/urandom >photos/film; echo old >photos/unwanted`)
	a.Start()
	a.Must("vault", "add", "usb", lab.MountExt4(t, "256M")+"/vault", "--key-file", a.Dir+"/usb.key")
	a.Must("protect", "--to", "usb", "--every", "1d")
	a.Must("sync")
	a.InPool(`mv photos/film archive; rm photos/unwanted; head -c 100M /dev/urandom >archive/large`)
	a.Run("sync")
	stdout, _, _ := a.Run("snapshot", "delete", "photos@nas-a", "--before", "latest", "--dry-run")
	wantPrinted(t, stdout, "the only backup of 1 file in use, until the next copy ends: archive/film")
}

// BenchmarkTemporaryFiles compares the CPU time of a day of five-minute runs with that of the previous release, on a share that
// gains and loses five files with each run. Each day has a bin of its own, so a month costs 30 such days.
func BenchmarkTemporaryFiles(b *testing.B) {
	const runsPerDay = 288
	// Without a journal, ext4 is slow to create files for five seconds after a deletion. Runs at their real pace never meet that.
	b.Setenv("TMPDIR", lab.MountExt4(b, "30G"))
	for _, place := range []string{"nas-b", "usb"} {
		b.Run(place, func(b *testing.B) {
			source, current := startTemporary(b, lab.Program(b), place)
			_, previous := startTemporary(b, lab.PreviousRelease().Binary(b), place)
			var used, usedBefore time.Duration
			for b.Loop() {
				for range runsPerDay {
					used += current()
					usedBefore += previous()
				}
			}
			lab.CompareCPU(b, used, usedBefore)
			b.ReportMetric(float64(used.Milliseconds())/float64(b.N*runsPerDay), "CPU-ms/run")
			start := time.Now()
			source.Must("restore", "photos/tmp/40-1")
			b.ReportMetric(float64(time.Since(start).Milliseconds()), "ms/restore")
		})
	}
}

// startTemporary returns the source, and a function that replaces the temporary files, copies them, and returns the CPU time
// of the daemons. The files of run N are tmp/N-1 to tmp/N-5.
func startTemporary(b *testing.B, program, place string) (*lab.Appliance, func() time.Duration) {
	b.Helper()
	nodes := lab.NewMeshOf(b, program, 2).Nodes
	a := nodes[0]
	task, share := a.Replicates("photos", nodes[1])
	if place == "usb" {
		a.Must("task", "disable", task)
		a.Must("vault", "add", place, b.TempDir()+"/vault", "--key-file", a.Dir+"/usb.key")
		a.Must("task", "add", "photos", "--to", place, "--every", "1d")
		task = "photos-usb"
	}
	lab.MustRun(b, "bash", "-ec", `cd "$0"; mkdir -p tmp {1..20}; for n in {1..20}/{1..100}; do echo $n >$n; done`, share)
	runs, spent := 0, time.Duration(0)
	run := func() time.Duration {
		runs++
		lab.MustRun(b, "bash", "-ec", `cd "$0"/tmp; rm -f *; for n in {1..5}; do head -c 64K /dev/urandom >$1-$n; done`, share, fmt.Sprint(runs))
		a.Must("task", "run", task, "--wait")
		before := spent
		spent = a.ProcessorTime() + nodes[1].ProcessorTime()
		return spent - before
	}
	for range 30 { // from then on, each run deletes a snapshot
		run()
	}
	if place == "usb" { // as after the daily check
		a.Must("vault", "check", place)
	}
	return a, run
}

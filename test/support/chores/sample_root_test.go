//go:build root

package chores_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/internal/scramble"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/chores"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// disk is a pool whose subvolumes are at its top.
type disk struct {
	*btrfs.Pool
	made int
}

func newDisk(t *testing.T) *disk {
	t.Helper()
	return &disk{Pool: btrfstest.NewPool(t, btrfstest.PoolOptions{Size: 4 << 30})}
}

func open(t *testing.T, dir string) *os.File {
	t.Helper()
	file, err := os.Open(dir)
	must(t, err)
	t.Cleanup(func() { must(t, file.Close()) })
	return file
}

// subvolume creates a subvolume, as a snapshot unless from is empty, and returns its path.
func (d *disk) subvolume(t *testing.T, from string, readOnly bool) string {
	t.Helper()
	d.made++
	name := fmt.Sprint("volume", d.made)
	if from == "" {
		must(t, btrfs.CreateSubvolume(open(t, d.Path()), name))
	} else {
		must(t, btrfs.CreateSnapshot(open(t, d.Path()), name, open(t, from), readOnly))
	}
	return filepath.Join(d.Path(), name)
}

func (d *disk) snapshot(t *testing.T, share string) btrfs.UUID {
	t.Helper()
	info, err := btrfs.Info(open(t, d.subvolume(t, share, true)))
	must(t, err)
	return info.UUID
}

func (d *disk) lost(t *testing.T, r btrfs.CountRequest) int64 {
	t.Helper()
	losses, err := d.CountLosses(t.Context(), btrfs.LossRequest{CountRequest: r})
	must(t, err)
	return losses.Lost
}

func (d *disk) sample(t *testing.T, r btrfs.CountRequest) scramble.Finding {
	t.Helper()
	losses, err := d.CountLosses(t.Context(), btrfs.LossRequest{CountRequest: r, SampleBytes: scramble.MaxBytes})
	must(t, err)
	found := losses.Sample
	if found.BytesRead > scramble.MaxBytes {
		t.Errorf("read %d bytes", found.BytesRead)
	}
	return found
}

func shell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

//test:long
func TestSampleChanges_HousekeepingIsNoEvidence(t *testing.T) {
	d := newDisk(t)
	for _, chore := range chores.Housekeeping() {
		t.Run(chore.Name, func(t *testing.T) {
			share := d.subvolume(t, "", false)
			var firstLoss int64
			for round := 1; round <= 2; round++ {
				must(t, chore.Prepare(t.Context(), share, round))
				r := btrfs.CountRequest{Before: d.snapshot(t, share)}
				all, err := d.CountChanges(t.Context(), btrfs.CountRequest{After: r.Before})
				must(t, err)
				must(t, chore.Apply(t.Context(), share, round))
				r.After = d.snapshot(t, share)

				lost, found := d.lost(t, r), d.sample(t, r)
				t.Logf("lost %d of %d files, read %d KiB", lost, all.Added, found.BytesRead>>10)
				if round == 1 {
					firstLoss = lost
				}
				if lost < 10 || lost*100 < all.Added*30 || lost > 2*firstLoss {
					t.Errorf("round %d lost %d of %d files, and the first %d", round, lost, all.Added, firstLoss)
				}
				if found.Scrambled != 0 || !found.IsConfined || !strings.HasPrefix(found.Folder, chore.Folder(round)) {
					t.Errorf("round %d: %+v", round, found)
				}
			}
		})
	}
}

//test:full
func TestSampleChanges_CountsASmallAttack(t *testing.T) {
	d := newDisk(t)
	for _, attack := range chores.Attacks() {
		t.Run(attack.Name, func(t *testing.T) {
			share := d.subvolume(t, "", false)
			paths, err := chores.Fill(share, 48)
			must(t, err)
			r := btrfs.CountRequest{Before: d.snapshot(t, share)}
			must(t, attack.Apply(paths[:16]))
			r.After = d.snapshot(t, share)
			if lost := d.lost(t, r); lost != 16 {
				t.Errorf("lost %d files, want 16", lost)
			}
			if found := d.sample(t, r); attack.LeavesEvidence && found.Scrambled != 16 {
				t.Errorf("%+v, want 16 scrambled", found)
			}
		})
	}
}

//test:full
func TestSampleChanges_InEveryModeOfComparison(t *testing.T) {
	// Fresh random bytes would now and then begin like a known format.
	noise := make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it cannot fail
	noiseFile := filepath.Join(t.TempDir(), "noise")
	must(t, os.WriteFile(noiseFile, noise, 0o600))
	scrambleAll := fmt.Sprintf(`exec 3<%q; `, noiseFile) +
		`put() { head -c $(stat -c %s $1) <&3 >../new; }; cd dept00/project1; for f in *0.*; do put $f; `
	d := newDisk(t)
	base := d.subvolume(t, "", false)
	_, err := chores.Fill(base, 200)
	must(t, err)
	for name, script := range map[string]string{
		"rewritten":             scrambleAll + `cat ../new >$f; done`,
		"with a forged time":    scrambleAll + `touch -r $f ../new; cp -p --reflink=never ../new $f; done`,
		"rewritten and renamed": scrambleAll + `cat ../new >$f; mv $f $f.x; done`,
		"replaced":              scrambleAll + `mv ../new $f; done`,
		"in a new directory":    scrambleAll + `mkdir -p ../n; mv ../new ../n/$f; done; cd ..; rm -r project1; mv n project1`,
	} {
		share := d.subvolume(t, base, false)
		before := d.snapshot(t, share)
		shell(t, share, script+`; chown -R 7 .`)
		whole, part := d.subvolume(t, "", false), d.subvolume(t, "", false)
		shell(t, share, fmt.Sprintf(`cp -a --reflink . %q; cp -a --reflink dept00/. %q`, whole, part))
		for _, c := range []struct {
			mode, after, folder, want string
		}{{"by inode", share, "", "dept00/project1"}, {"by path", whole, "", "dept00/project1"}, {"folder", part, "dept00", "project1"}} {
			r := btrfs.CountRequest{Before: before, After: d.snapshot(t, c.after), Folder: c.folder}
			found := d.sample(t, r)
			isNamed := len(found.Examples) == 3 && strings.HasPrefix(found.Examples[0], c.want+"/file0001")
			if found.Scrambled != 10 || found.Folder != c.want || !found.IsConfined || found.Owner != 7 || !isNamed {
				t.Errorf("%s, %s: %+v", name, c.mode, found)
			}
			if again := d.sample(t, r); !reflect.DeepEqual(again, found) {
				t.Errorf("%s, %s: %+v, then %+v", name, c.mode, found, again)
			}
		}
	}
}

func TestSampleChanges_PassesOverMovedFolders(t *testing.T) {
	d := newDisk(t)
	share := d.subvolume(t, "", false)
	shell(t, share, `mkdir -p moved a/b; seq 999 | tee moved/f a/b/f`)
	r := btrfs.CountRequest{Before: d.snapshot(t, share), Moved: &btrfs.Directories{Paths: []string{"moved"}}}
	shell(t, share, `rm -r moved a`)
	r.After = d.snapshot(t, share)
	if found := d.sample(t, r); !reflect.DeepEqual(found, scramble.Finding{Folder: "a/b", IsConfined: true}) {
		t.Errorf("%+v", found)
	}
}

// New snapshots have no cached data, and their metadata is still in memory.
func TestSampleChanges_DoesNotReadAhead(t *testing.T) {
	bytesFromDisk := func() (n int64) {
		counters, err := os.ReadFile("/proc/thread-self/io")
		must(t, err)
		_, rest, _ := strings.Cut(string(counters), "read_bytes:")
		_, err = fmt.Sscan(rest, &n)
		must(t, err)
		return n
	}
	d := newDisk(t)
	share := d.subvolume(t, "", false)
	shell(t, share, `seq 50000 | tee {1..10} >/dev/null`)
	r := btrfs.CountRequest{Before: d.snapshot(t, share)}
	shell(t, share, `head -c 300K /dev/urandom | tee {1..10} >/dev/null`)
	r.After = d.snapshot(t, share)

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := bytesFromDisk()
	found := d.sample(t, r)
	// The smallest read-ahead is four pages for each one that was requested.
	if read := bytesFromDisk() - before; found.BytesRead == 0 || read < found.BytesRead || read >= 2*found.BytesRead {
		t.Errorf("the kernel read %d bytes for %+v", read, found)
	}
}

//test:long
func TestSampleChanges_FindsOnePercentOfALargeShare(t *testing.T) {
	const files, attacked = 100_000, 1000
	d := newDisk(t)
	quiet := d.subvolume(t, "", false)
	paths, err := chores.Fill(quiet, files)
	must(t, err)
	for i := range paths {
		paths[i] = strings.TrimPrefix(paths[i], quiet)
	}
	before := d.snapshot(t, quiet)

	inFolder := paths[37_000:][:attacked]
	others := slices.Concat(paths[:37_000], paths[37_000+attacked:])
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	scattered, rewritten, deleted := others[:attacked], others[attacked:][:30_000], others[len(others)-10_000:]

	// The routine change resembles the attacks: it rewrites files of all formats in place, and they keep their size.
	busy := d.subvolume(t, quiet, false)
	for _, name := range rewritten {
		data, err := os.ReadFile(busy + name)
		must(t, err)
		data[len(data)-1]++
		file, err := os.OpenFile(busy+name, os.O_WRONLY, 0)
		must(t, err)
		_, err = file.Write(data)
		must(t, err)
		must(t, file.Close())
	}
	for _, name := range deleted {
		must(t, os.Remove(busy+name))
	}
	if found := d.sample(t, btrfs.CountRequest{Before: before, After: d.snapshot(t, busy)}); found.Scrambled != 0 {
		t.Errorf("the routine change alone: %+v", found)
	}

	for _, attack := range chores.Attacks() {
		for _, c := range []struct {
			name, base, folder string
			victims            []string
			routine            int64
		}{
			{"one folder", quiet, "dept37", inFolder, 0},
			{"scattered", quiet, "", scattered, 0},
			{"one folder and routine", busy, "dept37", inFolder, 40_000},
			{"scattered and routine", busy, "", scattered, 40_000},
		} {
			t.Run(attack.Name+"/"+c.name, func(t *testing.T) {
				share := d.subvolume(t, c.base, false)
				var victims []string
				for _, name := range c.victims {
					victims = append(victims, share+name)
				}
				must(t, attack.Apply(victims))
				r := btrfs.CountRequest{Before: before, After: d.snapshot(t, share)}
				if !attack.LeavesEvidence {
					if lost := d.lost(t, r); lost != attacked+c.routine {
						t.Errorf("lost %d files, want %d", lost, attacked+c.routine)
					}
					return
				}
				found := d.sample(t, r)
				t.Logf("%d scrambled, read %d KiB", found.Scrambled, found.BytesRead>>10)
				isConfined := c.routine == 0 || c.folder == ""
				if found.Scrambled < scramble.Enough || found.Folder != c.folder || found.IsConfined != isConfined {
					t.Errorf("%+v", found)
				}
			})
		}
	}
}

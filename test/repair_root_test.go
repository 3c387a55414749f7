//go:build root

package test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// awaitWarning returns the first warning with the given code.
func (a *appliance) awaitWarning(code string) (found control.Condition) {
	a.t.Helper()
	a.eventually(patience, "the warning "+code, func() bool {
		status, err := control.Call(a.t.Context(), a.client, control.RouteStatus, control.StatusRequest{})
		return err == nil && slices.ContainsFunc(status.Value.Warnings, func(c control.Condition) bool {
			found = c
			return c.Code == code
		})
	})
	return found
}

// pasteLast runs the last btrmesh command in a text and returns its arguments.
func (a *appliance) pasteLast(text string) []string {
	a.t.Helper()
	const prefix = "sudo btrmesh "
	at := strings.LastIndex(text, prefix)
	if at < 0 {
		a.t.Fatalf("no command in %q", text)
	}
	args := strings.Fields(text[at+len(prefix):])
	a.must(args...)
	return args
}

func (f *fileLab) corruptReplica(name string, offset uint64) {
	f.tb.Helper()
	btrfstest.CorruptAt(f.tb, f.b.pool, filepath.Join(f.b.newest("nas-a", "photos"), name), offset)
}

func (f *fileLab) remount(options string) {
	f.tb.Helper()
	for _, a := range []*appliance{f.a, f.b} {
		mustRun(f.tb, "mount", "-o", "remount,"+options, a.pool.Path())
	}
}

func TestGuard_HintsRestoreTheShareAfterAnAttack(t *testing.T) {
	f := newFileLab(t, poolSize)
	f.commit(`mkdir old; for i in {1..40}; do echo -n good >old/$i; done; seq 99999 >vm`)
	f.a.must("task", "edit", "photos-nas-b", "--keep-target", "1")
	f.commit(`mv old docs; chown -R 7 .; touch photo{1..15}; echo >>vm`)
	f.commit(`for i in {1..9}; do echo x >tmp; mv tmp docs/$i; done`)
	f.commit(`for i in {10..18}; do echo x >docs/$i.enc; rm docs/$i; done`)
	for _, a := range []*appliance{f.a, f.b} {
		args := a.pasteLast(a.awaitWarning("guard.mass_change").Hints[0])
		mustRun(t, "bash", "-ec", `test $(grep -rl good "$0" | wc -l) = 40`, filepath.Join(a.pool.Path(), args[len(args)-1]))
		out := a.must("file", "restore", "photos/docs/1", "--to", filepath.Join(a.pool.Path(), "one"), "--json")
		if !strings.Contains(out, "use --at 2") {
			t.Errorf("%s restores the ruined version without a warning: %s", a.name, out)
		}
	}
	f.b.pasteLast(f.a.awaitWarning("guard.mass_change").Hints[2])
	if change := items[control.Replica](f.b, "replica", "list")[0].MassChange; change.Snapshot != "" {
		t.Errorf("the alarm remains: %+v", change)
	}
	f.b.refuses(2, "from 1 to 100", "pool", "allow", "tank", "nas-a", "--guard", "0")
	f.b.must("pool", "allow", "tank", "nas-a", "--guard", "off")
	if out := f.b.must("pool", "deny", "tank", "nas-a"); !strings.Contains(out, "--guard off") {
		t.Errorf("the undo command loses the setting: %s", out)
	}
}

func TestRepair_ReplacesDamagedRanges(t *testing.T) {
	for _, c := range []struct{ options, problems, named string }{
		{"compress=no", "|||damaged|damaged|", "before"},
		{"compress-force=zstd", "|||damaged|damaged|", "before"},
		{"nodatasum", "|||damaged|may be damaged|may be damaged", "big"},
	} {
		t.Run(c.options, func(t *testing.T) {
			f := newFileLab(t, poolSize)
			f.remount(c.options)
			f.commit(`echo 1 >note`)
			older := f.commit(`seq 999999 >before; seq 3000 >tool; chmod 6755 tool; ln tool tool2; btrfs subvolume create nested`)
			f.commit(`mv before big`)
			f.corruptReplica("big", 3<<20)
			f.corruptReplica("tool", 13000)

			if out := f.b.must("replica", "repair", "photos@nas-a"); !strings.Contains(out, "Repaired 2 files of photos@nas-a (2") {
				t.Errorf("want two files and one full piece: %s", out)
			}
			mustRun(t, "diff", "-r", f.share, f.b.newest("nas-a", "photos"))
			damaged := items[control.ReplicaSnapshot](f.b, "replica", "snapshots", "photos@nas-a")[1].Name
			if out := f.b.must("snapshot", "delete", "photos@nas-a", "--before", "latest", "--dry-run", "--json"); !strings.Contains(out, damaged) {
				t.Errorf("--before ignores the damaged original %s: %s", damaged, out)
			}
			f.commit(`true`)
			f.commit(`echo 2 >note`)
			f.commit(`rm -r nested`)
			wantEqual(f.a, f.b, "photos-nas-b", "photos")
			var problems []string
			for _, snap := range items[control.ReplicaSnapshot](f.b, "replica", "snapshots", "photos@nas-a") {
				problems = append(problems, snap.Problem)
			}
			if got := strings.Join(problems, "|"); got != c.problems {
				t.Errorf("problems, newest first: %q, want %q", got, c.problems)
			}
			restore := []string{"replica", "restore", "photos@nas-a", "--snapshot", older, "--as", "x", "--allow-missing"}
			f.b.refuses(control.ExitFailure, "damaged: "+c.named+"\n  damaged: tool", restore...)
		})
	}
}

func TestRepair_ScheduledVerificationRepairs(t *testing.T) {
	t.Parallel() // it waits for the daemon's next check
	f := newFileLab(t, poolSize)
	f.commit(`seq 99999 >file`)
	f.corruptReplica("file", 0)
	f.a.must("task", "edit", "photos-nas-b", "--verify-every", "1h")
	f.commit(`touch note`)
	f.b.eventually(4*patience, "the repair", func() bool {
		all, err := control.Call(t.Context(), f.b.client, control.RouteReplicaList, control.Where{})
		return err == nil && *all.Value[0].Snapshots == 3 && all.Value[0].State == control.StateOK
	})
	wantEqual(f.a, f.b, "photos-nas-b", "photos")
}

func TestRepair_SourceDamageHintsRestoreTheFile(t *testing.T) {
	f := newFileLab(t, poolSize)
	f.commit(`seq 99999 >file`)
	file := filepath.Join(f.share, "file")
	want := readText(t, file)
	btrfstest.CorruptAt(t, f.a.pool, file, 0)
	f.corruptReplica("file", 300_000)
	_, hints, _ := f.b.run("replica", "repair", "photos@nas-a")
	f.a.pasteLast(hints)
	f.commit(`true`)
	f.b.must("replica", "verify", "photos@nas-a", "--deep")

	f.shell(`seq 2 99999 >file`)
	btrfstest.CorruptAt(t, f.a.pool, file, 0)
	_, hints, _ = f.a.run("task", "run", "photos-nas-b", "--wait")
	f.a.pasteLast(hints)
	f.wantText("file", want)
	f.commit(`true`)
	wantEqual(f.a, f.b, "photos-nas-b", "photos")
}

func TestRelease_SourceIsGuardedAndRepairsAfterUpgrade(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	f := &fileLab{tb: t, a: l.nodes[0], b: l.nodes[1], share: l.nodes[0].share("photos")}
	f.a.startRelease(release07e4518)
	f.b.start()
	pair(f.a, f.b)
	f.commit(`touch {1..20}; seq 99999 >file`)
	f.commit(`rm {1..20}`)
	f.b.awaitWarning("guard.mass_change")

	f.corruptReplica("file", 0)
	f.b.refuses(control.ExitConflict, "too old to repair", "replica", "repair", "photos@nas-a")
	f.a.upgrade()
	f.commit(`touch note`)
	f.b.pasteLast(f.b.awaitWarning("replica.damaged").Hints[0])
	wantEqual(f.a, f.b, "photos-nas-b", "photos")
}

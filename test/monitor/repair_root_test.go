//go:build root

package monitor

import (
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// pasteLast runs the last btrmesh command in a text and returns its arguments.
func pasteLast(a *lab.Appliance, text string) []string {
	a.T.Helper()
	const prefix = "sudo btrmesh "
	_, command, ok := strings.CutLast(text, prefix)
	if !ok {
		a.T.Fatalf("no command in %q", text)
	}
	args := strings.Fields(command)
	a.Must(args...)
	return args
}

func remount(f *lab.FileLab, options string) {
	f.Tb.Helper()
	for _, a := range []*lab.Appliance{f.A, f.B} {
		lab.MustRun(f.Tb, "mount", "-o", "remount,"+options, a.Pool.Path())
	}
}

//test:full
func TestGuard_HintsRestoreTheShareAfterAnAttack(t *testing.T) {
	f := lab.NewFileLab(t, lab.PoolSize)
	f.Commit(`mkdir old; for i in {1..40}; do echo -n good >old/$i; done; seq 99999 >vm`)
	f.A.Must("task", "edit", "photos-nas-b", "--keep-target", "1")
	f.Commit(`mv old docs; chown -R 7 .; touch photo{1..15}; echo >>vm`)
	f.Commit(`for i in {1..9}; do echo x >tmp; mv tmp docs/$i; done`)
	f.Commit(`for i in {10..18}; do echo x >docs/$i.enc; rm docs/$i; done`)
	for _, a := range []*lab.Appliance{f.A, f.B} {
		hints := a.AwaitWarning("guard.mass_change").Hints
		if out := a.Must(pasteLast(a, hints[1].String())...); !strings.Contains(out, "docs/10.enc") {
			t.Errorf("the second hint on %s does not show the changes: %s", a.Name, out)
		}
		args := pasteLast(a, hints[2].String())
		lab.MustRun(t, "bash", "-ec", `test $(grep -rl good "$0" | wc -l) = 40`, filepath.Join(a.Pool.Path(), args[len(args)-1]))
		out := a.Must("restore", "photos/docs/1", "--to", filepath.Join(a.Pool.Path(), "one"), "--json")
		if !strings.Contains(out, "use --at 2") {
			t.Errorf("%s restores the ruined version without a warning: %s", a.Name, out)
		}
	}
	pasteLast(f.B, f.A.AwaitWarning("guard.mass_change").Hints[0].String())
	if change := lab.Items[control.Replica](f.B, "replica", "list")[0].MassChange; change.Snapshot != "" {
		t.Errorf("the alarm remains: %+v", change)
	}
	f.B.Refuses(2, "from 1 to 100", "pool", "allow", "tank", "nas-a", "--guard", "0")
	f.B.Must("pool", "allow", "tank", "nas-a", "--guard", "off")
	if out := f.B.Must("pool", "deny", "tank", "nas-a"); !strings.Contains(out, "--guard off") {
		t.Errorf("the undo command loses the setting: %s", out)
	}
}

//test:full
func TestRepair_ReplacesDamagedRanges(t *testing.T) {
	for _, c := range []struct{ options, problems, named string }{
		{"compress=no", "|||damaged|damaged|", "before"},
		{"compress-force=zstd", "|||damaged|damaged|", "before"},
		{"nodatasum", "|||damaged|may be damaged|may be damaged", "big"},
	} {
		t.Run(c.options, func(t *testing.T) {
			f := lab.NewFileLab(t, lab.PoolSize)
			remount(f, c.options)
			f.Commit(`echo 1 >note`)
			older := f.Commit(`seq 999999 >before; seq 3000 >tool; chmod 6755 tool; ln tool tool2; btrfs subvolume create nested`)
			f.Commit(`mv before big`)
			f.CorruptReplica("big", 3<<20)
			f.CorruptReplica("tool", 13000)

			if out := f.B.Must("replica", "repair", "photos@nas-a"); !strings.Contains(out, "Repaired 2 files of photos@nas-a (2") {
				t.Errorf("want two files and one full piece: %s", out)
			}
			lab.MustRun(t, "diff", "-r", f.Share, f.B.Newest("nas-a", "photos"))
			damaged := lab.Items[control.Snapshot](f.B, "snapshot", "list", "photos@nas-a")[1].Name
			if out := f.B.Must("snapshot", "delete", "photos@nas-a", "--before", "latest", "--dry-run", "--json"); !strings.Contains(out, damaged) {
				t.Errorf("--before ignores the damaged original %s: %s", damaged, out)
			}
			f.Commit(`true`)
			f.Commit(`echo 2 >note`)
			f.Commit(`rm -r nested`)
			lab.WantEqual(f.A, f.B, "photos-nas-b", "photos")
			var problems []string
			for _, snap := range lab.Items[control.Snapshot](f.B, "snapshot", "list", "photos@nas-a") {
				problems = append(problems, snap.Copies[0].Problem.String())
			}
			if got := strings.Join(problems, "|"); got != c.problems {
				t.Errorf("problems, newest first: %q, want %q", got, c.problems)
			}
			restore := []string{"restore", "photos@nas-a", "--at", older, "--as", "x", "--allow-missing"}
			f.B.Refuses(problem.ExitFailure, "damaged: "+c.named+"\n  damaged: tool", restore...)
		})
	}
}

//test:full
func TestRepair_ScheduledVerificationRepairs(t *testing.T) {
	t.Parallel() // it waits for the daemon's next check
	f := lab.NewFileLab(t, lab.PoolSize)
	f.Commit(`seq 99999 >file`)
	f.CorruptReplica("file", 0)
	f.A.Must("task", "edit", "photos-nas-b", "--verify-every", "1h")
	f.Commit(`touch note`)
	f.B.Eventually(4*lab.Patience, "the repair", func() bool {
		all, err := control.Call(t.Context(), f.B.Client, control.RouteReplicaList, control.Where{})
		return err == nil && *all.Value[0].Snapshots == 3 && all.Value[0].State == control.StateOK
	})
	lab.WantEqual(f.A, f.B, "photos-nas-b", "photos")
}

//test:full
func TestRepair_SourceDamageHintsRestoreTheFile(t *testing.T) {
	f := lab.NewFileLab(t, lab.PoolSize)
	f.Commit(`seq 99999 >file`)
	file := filepath.Join(f.Share, "file")
	want := lab.ReadText(t, file)
	btrfstest.CorruptAt(t, f.A.Pool, file, 0)
	f.CorruptReplica("file", 300_000)
	_, hints, _ := f.B.Run("replica", "repair", "photos@nas-a")
	pasteLast(f.A, hints)
	f.Commit(`true`)
	f.B.Must("verify", "photos@nas-a", "--deep")

	f.Shell(`seq 2 99999 >file`)
	btrfstest.CorruptAt(t, f.A.Pool, file, 0)
	f.A.Must("task", "run", "photos-nas-b", "--wait")
	first, _, _ := strings.Cut(f.A.AwaitWarning("share.unreadable_files").Hints[0].String(), "#")
	pasteLast(f.A, first)
	f.WantText("file", want)
	f.Commit(`true`)
	lab.WantEqual(f.A, f.B, "photos-nas-b", "photos")
}

//test:full
func TestRelease_SourceIsGuardedAndRepairs(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	f := &lab.FileLab{Tb: t, A: l.Nodes[0], B: l.Nodes[1], Share: l.Nodes[0].Share("photos")}
	f.A.StartRelease(lab.PreviousRelease())
	f.B.Start()
	lab.Pair(f.A, f.B)
	f.Commit(`touch {1..20}; seq 99999 >file`)
	f.Commit(`rm {1..20}`)
	f.B.AwaitWarning("guard.mass_change")

	f.CorruptReplica("file", 0)
	f.B.Must("replica", "repair", "photos@nas-a")
	lab.WantEqual(f.A, f.B, "photos-nas-b", "photos")
}

package main

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func restoreCommand() command {
	return leaf{
		name: "restore", args: []string{"PATH"}, long: true, dry: true, from: true, run: runRestore,
		flags: []cli.Flag{
			fileTimeFlag(),
			flagTo.define("restore to `PATH`, or into it if it ends with a slash (default: the original place)"),
			flagOverwrite.define("replace existing files"),
			flagForce.define("with --overwrite, replace a file even if it is open, cannot be saved first or is the newest version"),
			flagSinceTime.define("in a folder, restore only the files that were deleted since `TIME`"),
			flagSkipMoved.defineTrue("in a folder, leave out the files that were only moved or renamed"),
			flagUndo.define("remove the files that the last restore added there, unless they have changed"),
			flagAs.define("restore a whole share as the new share `NAME`"),
			flagPool.define("`POOL` of that share, if there is a choice"),
			flagTest.define("restore a whole share out of sight, read it and delete it"),
			allowMissingFlag(), skipDamagedFlag(), noLimitFlag(),
		},
		help: commandDoc{
			summary: "Bring back a file, the missing files of a folder, or a whole share",
			details: "In a folder or share that exists, it restores only the missing files, each in its newest version " +
				"unless you give --at. It leaves out states that a rollback rejected, and outdated database journals. " +
				"With --since, earlier deletions stay deleted. It can be undone for 7 days. " +
				"With --as or --test, PATH is a share or a replica, and the default is its newest intact snapshot in any place. " +
				"To return a whole folder or share to an earlier time, use btrmesh rollback. " + pathSyntax + " " + timeSyntax,
			examples: []string{
				"sudo btrmesh restore /tank/photos --since yesterday",
				"sudo btrmesh restore /tank/photos/2026",
				"sudo btrmesh restore /tank/photos --undo",
				"sudo btrmesh restore photos/beach.jpg --at yesterday --overwrite",
				"sudo btrmesh restore photos --from /mnt/usb/vault --to rescued",
				"sudo btrmesh restore photos --as photos-restored",
				"sudo btrmesh restore photos@nas-a --test",
			},
		},
	}.command()
}

func runRestore(s *session) error {
	if err := s.rejectEmpty(flagAt, flagTo, flagSinceTime, flagAs, flagPool); err != nil {
		return err
	}
	if s.has(flagUndo) {
		choices := []namedFlag{flagAt, flagTo, flagOverwrite, flagForce, flagSinceTime, flagAs, flagPool, flagTest}
		if slices.ContainsFunc(choices, s.uses) || s.readsBackup() {
			return problem.Usage("--undo reverses the last restore on this appliance, so it takes only a path.")
		}
		return s.undoRestore()
	}
	if !s.given(flagAs) && !s.has(flagTest) {
		if s.given(flagPool) {
			return problem.Usage("--pool needs --as.")
		}
		return s.restorePath()
	}
	ofFiles := []namedFlag{flagTo, flagOverwrite, flagForce, flagSinceTime}
	if s.given(flagSkipMoved) {
		ofFiles = append(ofFiles, flagSkipMoved)
	}
	if i := slices.IndexFunc(ofFiles, s.uses); i >= 0 {
		return problem.Usage("--%s concerns single files, so it cannot be used with --as or --test.", ofFiles[i].name())
	}
	if s.readsBackup() {
		return s.restoreShareFromDisk()
	}
	return s.restoreShare()
}

// restoreShare creates a new share, or tests whether that would work.
func (s *session) restoreShare() error {
	req := control.RestoreShare{
		Share: s.arg(0), As: s.text(flagAs), At: s.text(flagAt), Pool: s.text(flagPool), Test: s.has(flagTest),
		Tolerance: s.tolerance(), Bandwidth: s.bandwidth(), Dry: s.dry,
	}
	done, err := await(s, control.RouteRestore, req, func(o control.Operation) string {
		if o.Attached {
			return "the restore has stopped."
		}
		return "the restore continues in the background. Repeat the command to follow it."
	})
	switch {
	case err != nil || s.json:
		return err
	case done.EndedAt.IsZero():
		return problem.Errorf(problem.CodeDaemonUnreachable, "the daemon stopped before the restore was complete.")
	case req.Test:
		return s.block(withWarnings(s.testedLine(req.Share, done), warningsOf(done))...)
	case s.dry.DryRun:
		lines := append([]string{"Would restore " + req.As + " from snapshot " + done.Snapshot + " (nothing changed):"},
			phrase.Strings(s.RestorePlanWithGaps(done.Restore))...)
		return s.block(append(lines, restoreWarningLines(warningsOf(done))...)...)
	}
	result := "✓ Restored " + req.As + say.Prefixed(" at ", done.Path) + " from snapshot " + done.Snapshot + ". Replication is not affected."
	return s.block(withNext(withWarnings(result, warningsOf(done)), done.Next.Strings())...)
}

// testedLine describes a test that has passed.
func (s *session) testedLine(share string, done control.Operation) string {
	if done.Verified.Tested != "" {
		return fmt.Sprintf("✓ %s: %s. The test copy was deleted.", share, s.Verified(done))
	}
	return fmt.Sprintf("✓ %s can be restored: a copy of %s equals the source (%s read in %s). The test copy was deleted.",
		withNested(done), done.Verified.Compared, s.Units.Size(done.Verified.ReadBytes), quantity.Duration(done.EndedAt.Sub(done.StartedAt)))
}

package main

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func syncCommand() command {
	return leaf{
		name: "sync", args: []string{"[SHARE...]"}, dry: true, long: true, run: runSync, reach: reachEach,
		flags: []cli.Flag{flagTo.define("copy only to `PLACE`: an appliance, a pool, a vault or the mount point of a disk")},
		help: commandDoc{
			summary: "Copy the latest changes now and wait",
			details: "It runs every enabled task of the shares and their nested subvolumes, or of all shares. " +
				"It fails if a copy fails, or if no place has the present state of a share. A place with --away may be absent, " +
				"unless all places of a share are unplugged disks. " +
				"With --to, only that place counts. It must not be away, and the command waits until its disk can be unmounted.",
			examples: []string{"sudo btrmesh sync", "sudo btrmesh sync photos", "sudo btrmesh sync --to nas-b"},
		},
	}.command()
}

func runSync(s *session) error {
	if err := s.rejectEmpty(flagTo); err != nil {
		return err
	}
	to, err := s.locationOf(s.text(flagTo))
	if err != nil {
		return err
	}
	req := control.SyncShares{Shares: s.args(), To: to, Dry: s.dry}
	last, err := followWith(s, control.RouteSync, req, showSync, func(control.Sync) string {
		return "The copies continue in the background. Repeat the command to follow them."
	})
	switch {
	case err != nil:
		return err
	case !last.Done && !s.dry.DryRun:
		return problem.Errorf(problem.CodeDaemonUnreachable, "the daemon stopped before everything was copied.")
	case !s.json:
		lines := append(s.Synced(last), phrase.Each(restoreWarningLines(last.Warnings))...)
		if err := s.block(withNext(phrase.Strings(lines), last.Next.Strings())...); err != nil {
			return err
		}
	}
	if last.Error != nil {
		return last.Error
	}
	return nil
}

func showSync(bar *progressBar, p control.Sync, now time.Time) error {
	if run := syncAsRun(p); len(p.PlaceProgress) == 0 || run.Result.Final() {
		return bar.show(run, now)
	}
	return bar.showPlaces(p.PlaceProgress, now)
}

// syncAsRun presents the overall progress as that of one run. It has no total, because the waiting shares may not be
// measured yet.
func syncAsRun(p control.Sync) control.Run {
	title := fmt.Sprintf("%d of %d done", p.EndedTasks, p.Tasks)
	r := control.Run{Task: title, AppliedBytes: p.DoneBytes, Reason: phrase.Of(p.Waiting)}
	if p.BytesPerSecond > 0 {
		r.BytesPerSecond = &p.BytesPerSecond
	}
	if p.Done || len(p.Copies) > 0 {
		r.Result = control.ResultOK
	}
	return r
}

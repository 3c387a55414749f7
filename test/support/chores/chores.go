// Package chores changes a directory as honest housekeeping or as ransomware would, for tests of the guard.
// The files are valid, and real tools change them. `test/setup full` installs those tools.
package chores

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Chore is a kind of housekeeping that loses many files.
//
// A round is Prepare, a snapshot, Apply and another snapshot. Rounds 1 and 2 in a share that starts empty each lose at least
// 10 files and 30% of the share, and the second loses at most twice as many as the first.
type Chore struct {
	Name string

	prepare, apply []step
}

// step works in the folder of one round.
type step func(ctx context.Context, dir string, r *rand.Rand) error

// Folder returns the folder of the share in which a round works.
func (c Chore) Folder(round int) string {
	return fmt.Sprintf("%s-%d", strings.ReplaceAll(c.Name, " ", "-"), round)
}

// Prepare adds the files that a round works on. It changes no others.
func (c Chore) Prepare(ctx context.Context, share string, round int) error {
	return c.run(ctx, filepath.Join(share, c.Folder(round)), c.prepare, seeded(2*round))
}

// Apply does the chore on the files of a round.
func (c Chore) Apply(ctx context.Context, share string, round int) error {
	return c.run(ctx, filepath.Join(share, c.Folder(round)), c.apply, seeded(2*round+1))
}

func (c Chore) run(ctx context.Context, dir string, steps []step, r *rand.Rand) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, step := range steps {
		if err := step(ctx, dir, r); err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
	}
	return nil
}

// batch is the number of files that most chores work on. It is twice the number that is evidence of an attack.
const batch = 40

// files writes a batch of files with the names file00, file01 and so on, and the endings of their formats.
func files(formats ...format) step {
	return func(_ context.Context, dir string, r *rand.Rand) error {
		for i := range batch {
			f := formats[i%len(formats)]
			if err := f.create(filepath.Join(dir, fmt.Sprintf("file%02d%s", i, f.ending)), r); err != nil {
				return err
			}
		}
		return nil
	}
}

// shell runs a script. $TMPDIR is an empty directory outside the share.
func shell(script string) step {
	return func(ctx context.Context, dir string, _ *rand.Rand) error {
		outside, err := os.MkdirTemp("", "chore")
		if err != nil {
			return err
		}
		defer os.RemoveAll(outside) //nolint:errcheck // temporary
		cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
		cmd.Dir = dir
		cmd.Env = []string{"PATH=" + os.Getenv("PATH") + ":/usr/sbin", "HOME=" + outside, "TMPDIR=" + outside, "LC_ALL=C"}
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", script, err, out)
		}
		return nil
	}
}

// each runs a command with $f set to each file.
func each(command string) step { return shell("for f in *; do " + command + "; done") }

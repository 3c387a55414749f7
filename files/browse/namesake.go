package browse

import (
	"context"
	"os"
	"path"

	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// inNamesake returns the requested path in another share of the same name, if a snapshot of that share has it at the
// given time. It returns "" otherwise. A share that is moved to another pool by hand leaves its history with such a share.
func (h *history) inNamesake(ctx context.Context, at string) string {
	for _, address := range h.share.Namesakes {
		subject := shell.EscapePath(path.Join(address, h.path))
		places, err := h.browser.resolve(subject, "")
		if err != nil {
			continue // a hint with this path would fail too
		}
		other := newHistory(newLibrary(ctx, h.browser), places[0].share, places[0].path)
		other.span(ctx, places)
		if _, err := other.locateOne(ctx, at); err == nil {
			return subject
		}
	}
	return ""
}

// suggestNamesake returns err. If that reports a missing path or snapshot which a share of the same name has, its hint
// becomes the command for the path there.
func (h *history) suggestNamesake(ctx context.Context, err error, at string, command func(subject string) hint.Hint) error {
	e := problem.AsError(err)
	if e.Code != problem.CodeFileNotFound && e.Code != problem.CodeSnapshotNotFound {
		return err
	}
	subject := h.inNamesake(ctx, at)
	if subject == "" {
		return err
	}
	e.Hints = hint.List{command(subject)}
	return e.Fact("another share of the same name has snapshots of %s", subject)
}

// restoreCommandFor returns the command that restores subject to the destination of req.
func (h *history) restoreCommandFor(subject string, req fileapi.RestoreFile) hint.Hint {
	to := req.To
	if to == "" && h.share.Dir != "" {
		name := path.Join(h.share.Dir, h.path)
		if _, err := os.Lstat(path.Dir(name)); err != nil { // --to creates no parent directories
			name = h.share.Dir + "/"
		}
		to = shell.EscapePath(name)
	}
	return hint.Restore.For(subject).With("--at", req.At).With("--to", to).SwitchIf("--dry-run", req.DryRun)
}

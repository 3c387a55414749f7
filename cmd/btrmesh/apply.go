package main

import (
	"io"
	"path/filepath"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/textfile"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// maxManifest limits the size of a file to apply, in bytes.
const maxManifest = 512 << 10

func exportCommand() command {
	return leaf{
		name: "export", run: func(s *session) error {
			a, err := call(s, control.RouteExport, control.None{})
			switch {
			case err != nil:
				return err
			case s.json:
				return s.raw(a.Raw)
			}
			return s.print(a.Value)
		},
		help: commandDoc{
			summary:  "Print all settings, apart from secrets, as TOML",
			examples: []string{"btrmesh export"},
		},
	}.command()
}

func applyCommand() command {
	return leaf{
		name: "apply", args: []string{"FILE"}, dry: true, long: true, run: runApply,
		help: commandDoc{
			summary:  "Add or change policies, tasks, grants and other settings from a TOML file",
			details:  "FILE has the format of btrmesh export, or is - for stdin. On a terminal, it asks before shorter rules delete snapshots.",
			examples: []string{"sudo btrmesh apply nas-a.toml --dry-run"},
		},
	}.command()
}

func runApply(s *session) error {
	content, err := s.readManifest(s.arg(0))
	if err != nil {
		return err
	}
	req := func(dry control.Dry) control.Apply { return control.Apply{TOML: string(content), Dry: dry} }
	if !s.interactive() { // scripts have never needed --yes
		return ask(s, control.RouteApply, req(s.dry), s.appliedLines)
	}
	return askConfirmed(s, control.RouteApply, req, s.confirmApply, s.appliedLines)
}

// confirmApply asks only if shorter rules may delete snapshots.
func (s *session) confirmApply(a control.Applied) error {
	pruning := a.History.Pruning()
	if !pruning.MayDelete() {
		return nil
	}
	return s.confirm("file", filepath.Base(s.arg(0)), append([]string{say.Pruning(*pruning)}, factLines(s.EditedHistory(a.History))...)...)
}

func (s *session) appliedLines(a control.Applied) []string {
	count := quantity.Count(int64(len(a.Changes)), "change")
	first := "✓ Made " + count + ":"
	if !a.Changed {
		first = "No changes."
	} else if s.dry.DryRun {
		first = "Would make " + count + " (nothing changed):"
	}
	return slices.Concat([]string{first},
		each(a.Changes, func(f control.Fact) string { return "  " + f.Name + ": " + f.Text.String() }),
		factLines(slices.Concat(s.NewCopies(a.Placed), s.EditedHistory(a.History))),
		each(phrase.Strings(a.Warnings), func(w string) string { return "  warning: " + w }))
}

// readManifest reads a file, or stdin for "-".
func (s *session) readManifest(path string) ([]byte, error) {
	name := path
	if path == "-" {
		name = "/dev/stdin"
	}
	file, err := s.openInput(name)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	content, err := io.ReadAll(io.LimitReader(file, maxManifest+1))
	if err != nil {
		return nil, pathError(path, err)
	}
	if len(content) > maxManifest {
		return nil, problem.Usage("%s is larger than 512 KiB.", path)
	}
	return []byte(textfile.Decode(content)), nil
}

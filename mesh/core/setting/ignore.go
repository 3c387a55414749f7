package setting

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/ignore"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/input"
	"btrmesh/state/task"
)

// noPatterns is the input that removes all patterns.
const noPatterns = "off"

// readIgnore reads a whole list.
func readIgnore(p *task.Patch, _, text string) error {
	if text == noPatterns {
		text = ""
	}
	patterns, err := readPatterns(text)
	if err != nil {
		return err
	}
	p.Ignore = &patterns
	return nil
}

// EditIgnore reads the patterns that a command adds to the list of each copy, and those that it removes. "off" among the
// former empties the list first.
func EditIgnore(p *task.Patch, added, removed []string) error {
	if slices.Contains(added, noPatterns) {
		added = seq.Filter(added, func(pattern string) bool { return pattern != noPatterns })
		return readIgnore(p, "", strings.Join(added, "\n"))
	}
	add, err := readPatterns(strings.Join(added, "\n"))
	if err != nil {
		return err
	}
	remove, err := readPatterns(strings.Join(removed, "\n"))
	if err != nil {
		return err
	}
	p.EditIgnore = &task.IgnoreEdit{Add: add, Remove: remove}
	return nil
}

// readPatterns takes every line for a pattern, so that #recycle is no comment.
func readPatterns(text string) (string, error) {
	patterns := strings.Split(text, "\n")
	for i, pattern := range patterns {
		patterns[i] = ignore.Line(pattern)
	}
	s := task.Settings{Ignore: strings.Join(patterns, "\n")}
	err := checkIgnore(&s)
	return s.Ignore, err
}

func checkIgnore(s *task.Settings) error {
	patterns, err := ignore.Parse(s.Ignore)
	if err != nil {
		return problem.Usage("cannot ignore these files: %v.", err)
	}
	s.Ignore = string(patterns)
	return nil
}

func showIgnore(s task.Settings, _ quantity.Units) string {
	if patterns := s.Filter().Patterns; patterns.IsLong() {
		return ignore.Filter{Patterns: patterns}.String()
	}
	return cmp.Or(strings.ReplaceAll(s.Ignore, "\n", ", "), noPatterns)
}

func readIgnoreCaches(p *task.Patch, field, text string) error {
	isOn, err := parse.Switch(text)
	if err != nil {
		return input.Invalid(field, text, "use true or false")
	}
	p.IgnoreCaches = &isOn
	return nil
}

// CheckPlace rejects the settings that do not suit a target pool. An empty name stands for any pool of an appliance.
func CheckPlace(s task.Settings, pool string) error {
	if !s.IgnoresFiles() || model.IsVault(pool) {
		return nil
	}
	return problem.Usage("only vaults can ignore files; a copy in a pool is always exact.").
		Fact("a policy that ignores files must name only vaults%s", phrase.ForTerminal(" with --to")).
		Hint(hint.ShareConvert.ForBlank("PATH").Intro("to keep a folder out of a pool, make it a subvolume")).
		Hint(hint.Protect.WithBlank("--exclude", "SHARE/FOLDER").Intro("then exclude that"))
}

package api

import (
	"context"
	"path"
	"slices"
	"strings"

	"btrmesh/internal/nesting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/coverage"
	"btrmesh/mesh/internal/text/monitor"
	"btrmesh/mesh/internal/text/view"
)

// coverageWarnings looks at the mounts again, and describes the selected findings for the result of a command.
func (a *API) coverageWarnings(ctx context.Context, selects func(coverage.Finding) bool, planned ...string) (warnings []string) {
	found, err := a.svc.Inventory.Findings(ctx, planned)
	if err != nil {
		return []string{"the mounts were not checked: " + err.Error()}
	}
	for _, f := range found {
		if selects(f) {
			warnings = append(warnings, view.FindingText(f))
		}
	}
	return warnings
}

func appendWarnings(o *control.Operation, warnings []string) {
	if len(warnings) == 0 {
		return
	}
	if o.WarningList != nil {
		warnings = slices.Concat(*o.WarningList, warnings)
	}
	o.WarningList = &warnings
	o.Warning = strings.Join(warnings, "; ")
}

func isUnaccepted(f coverage.Finding) bool { return !f.Accepted }

// hidesResult selects the mounts that keep clients from seeing the result of changes, even if the owner has accepted them.
func hidesResult(changes []control.ShareChange) func(coverage.Finding) bool {
	return func(f coverage.Finding) bool {
		return f.Kind != coverage.ReplacedChanged && slices.ContainsFunc(changes, func(c control.ShareChange) bool {
			return c.Pool == f.Share.PoolName && nesting.Contains(c.Share, f.Share.Name)
		})
	}
}

// mountsBelow describes the known mounts that a restore into a directory does not enter.
func (a *API) mountsBelow(dir string) (warnings []string) {
	for _, f := range a.svc.Inventory.ReportOf(a.Me).Findings {
		if f.Kind != coverage.MountInside {
			continue
		}
		covered := path.Join(f.Share.Path, f.Folder)
		isBelow := covered != dir && nesting.Contains(dir, covered)
		hidesIt := f.Mount.Path != covered && nesting.Contains(covered, dir)
		if isBelow || hidesIt {
			warnings = append(warnings, view.FindingText(f))
		}
	}
	return warnings
}

// hasUncoveredFiles reports whether clients may have saved files in a replaced share, or in one of its parts.
func (a *API) hasUncoveredFiles(old control.Share) bool {
	return slices.ContainsFunc(a.svc.Inventory.ReportOf(a.Me).Findings, func(f coverage.Finding) bool {
		isSettled := f.Accepted && f.Kind == coverage.ReplacedChanged
		return !isSettled && f.Other.PoolName == old.Pool && nesting.Contains(old.Name, f.Other.Name)
	})
}

// uncopiedNotes returns the note about data outside the shares, once this appliance copies any.
func (a *API) uncopiedNotes(st control.Status) ([]control.Condition, error) {
	const code = "data.uncopied"
	if !slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.Enabled && !t.LocalOnly && !t.Relay }) {
		return nil, nil
	}
	found, err := a.svc.Inventory.Uncopied(a.vaultDirectories())
	if err != nil {
		return nil, err
	}
	for _, c := range st.Warnings {
		if c.Code == monitor.CodeFolders {
			pool, _ := a.Engine.Pools.Named(c.Subject)
			found.Folders = slices.DeleteFunc(found.Folders, func(folder string) bool { return path.Dir(folder) == pool.Path })
		}
	}
	text := view.UncopiedText(found)
	if text == "" {
		return nil, nil
	}
	hint := "sudo btrmesh notice dismiss " + code + "  # if it needs no copy; otherwise move it into a share"
	return []control.Condition{view.Condition(code, "", control.Note, []string{hint}, "%s.", text)}, nil
}

// uncopiedBy describes the files that a policy cannot copy. disks are the mount points to which it copies.
func (a *API) uncopiedBy(ctx context.Context, p control.Policy, disks []string) []string {
	var selected []string
	for _, s := range p.Selected {
		selected = append(selected, s.Pool+":"+s.Share)
	}
	sentences := a.coverageWarnings(ctx, isUnaccepted, selected...)
	found, err := a.svc.Inventory.Uncopied(slices.Concat(a.vaultDirectories(), disks))
	if err != nil {
		return append(sentences, "the other disks were not checked: "+err.Error())
	}
	if text := view.UncopiedText(found); text != "" {
		sentences = append(sentences, text)
	}
	return sentences
}

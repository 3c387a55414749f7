package warning

import (
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
)

// maxTracedShares limits the shares whose files one cause names.
const maxTracedShares = 3

// WithFileNames adds unreadable and lost files, and the folders and files of mass changes, to a status.
// Only a client that may see the files of the shares may get the result.
func WithFileNames(st control.Status) control.Status {
	st.Warnings = slices.Clone(st.Warnings)
	for i, w := range st.Warnings {
		st.Warnings[i].Text += phrase.Of(describeTraces(w.Scope) + describeLostDeleted(w.Scope))
		st.Warnings[i].Hints = withFolderHint(w.Hints, w.Scope.Folder)
		st.Warnings[i].Text, st.Warnings[i].Hints = withUnreadableNames(st.Warnings[i].Text, st.Warnings[i].Hints, w.Scope)
	}
	st.Causes = slices.Clone(st.Causes)
	for i, c := range st.Causes {
		st.Causes[i] = causeWithFileNames(c)
	}
	return st
}

func causeWithFileNames(c control.Cause) control.Cause {
	c.Alarms = slices.Clone(c.Alarms)
	var described []string
	for _, w := range c.Warnings {
		c.Text, c.Hints = withUnreadableNames(c.Text, c.Hints, w.Scope)
		c.Text += phrase.Of(describeLostDeleted(w.Scope))
		if w.Scope.Traces == nil {
			continue
		}
		c.Alarms[slices.Index(c.Alarms, *w.Scope.Alarm)].Traces = w.Scope.Traces
		share := w.Scope.Alarm.Share
		if !w.Scope.Earlier && len(described) < maxTracedShares && !slices.Contains(described, share) {
			described = append(described, share)
			c.Text += phrase.Of(describeTraces(w.Scope))
			c.Hints = withFolderHint(c.Hints, w.Scope.Folder)
		}
	}
	return c
}

// describeLostDeleted returns a sentence with a leading space, or "".
func describeLostDeleted(scope control.Scope) string {
	if len(scope.LostDeleted) == 0 {
		return ""
	}
	return " Lost: " + strings.Join(scope.LostDeleted, ", ") + "."
}

// describeTraces returns a sentence with a leading space, or "".
func describeTraces(scope control.Scope) string {
	t := scope.Traces
	if t == nil {
		return ""
	}
	folder := shell.Plain(strings.TrimSuffix(scope.Alarm.Share+"/"+t.Folder, "/"))
	switch {
	case len(t.Examples) > 0:
		var names []string
		for _, example := range t.Examples {
			names = append(names, shell.Plain(strings.TrimPrefix(example, t.Folder+"/")))
		}
		return " The unreadable files in " + folder + " include " + strings.Join(names, ", ") + ". Their owner is " + t.Owner + "."
	case t.Folder != "" && t.Confined:
		return " All lost files of " + scope.Alarm.Share + " were in " + folder + "."
	}
	return ""
}

// withFolderHint puts the rollback of a folder after that of whole shares, which leaves no damage behind.
func withFolderHint(hints hint.List, folder control.FolderHint) hint.List {
	i := slices.IndexFunc(hints, folder.Follows.Has)
	if i < 0 {
		return hints
	}
	return slices.Insert(slices.Clone(hints), i+1, folder.Hint)
}

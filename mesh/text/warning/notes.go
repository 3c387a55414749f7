package warning

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state/task"
)

// LeftOut returns a note for each replicated share with nested subvolumes that have no enabled
// task.
func LeftOut(shares []control.Share, all []control.Task) (list []control.Condition) {
	for _, s := range shares {
		at := slices.IndexFunc(all, func(t control.Task) bool { return t.Enabled && t.Pool == s.Pool && t.Share == s.Name })
		inside := slices.DeleteFunc(slices.Clone(s.Nested), func(path string) bool {
			return slices.ContainsFunc(all, func(t control.Task) bool {
				return t.Enabled && t.Pool == s.Pool && t.Share == s.Name+"/"+path
			})
		})
		if at < 0 || len(inside) == 0 {
			continue
		}
		t := all[at]
		if t.ShareLeft {
			continue
		}
		add := advice.AddTask(s.Pool+":"+s.Name+"/"+inside[0], t.Target, t.TargetPool, t.TaskSettings)
		isPaused := func(part control.Task) bool {
			return part.Pool == s.Pool && part.Share == s.Name+"/"+inside[0] && part.Phase == task.Disabled
		}
		if i := slices.IndexFunc(all, isPaused); i >= 0 {
			add = hint.TaskEnable.For(all[i].Name)
		}
		note := apiview.Condition(warncode.ShareLeftOut, phrase.Of(s.Name), hint.List{add},
			"%s: %s.", s.Name, btrfs.NestedWarning(inside))
		note.Scope = noteScope(note.Code, s.Name, "nested subvolumes have no task and are not replicated")
		list = append(list, note)
	}
	return list
}

// DataFolders returns those plain directories at the top of a pool that have the owner's data. It omits those that hold one of the
// directories in vaults, and those in the place of the share of an enabled task, which no conversion brings back.
func DataFolders(pool, path string, names, vaults []string, tasks []control.Task) []string {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(vaults, func(vault string) bool { return strings.HasPrefix(vault+"/", filepath.Join(path, name)+"/") })
	})
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(tasks, func(t control.Task) bool { return t.Enabled && !t.Relay && t.Pool == pool && t.Share == name })
	})
}

// Folders returns a note about plain directories at the top of a pool, which cannot be replicated. refusal returns why a folder
// cannot be converted, or nil.
func Folders(pool, path string, names []string, refusal func(dir string) *problem.Error) []control.Condition {
	if len(names) == 0 {
		return nil
	}
	note := apiview.Condition(warncode.PoolFolders, phrase.Of(pool), nil,
		"these folders are not subvolumes and cannot be replicated: %s (pool %s).", btrfs.Some(names), pool)
	note.Scope.Evidence = note.Text.String()
	var first *problem.Error
	for _, name := range names[:min(len(names), maxCheckedFolders)] {
		dir := filepath.Join(path, name)
		refused := refusal(dir)
		if refused == nil {
			note.Hints = hint.List{hint.ShareConvert.For(dir)}
			return []control.Condition{note}
		}
		first = cmp.Or(first, refused)
	}
	note.Text += phrase.Sprintf(" %s", shell.Plain(first.Msg.String()))
	note.Hints = append(slices.Clone(first.Hints),
		hint.NoticeDismiss.For(warncode.PoolFolders, pool).Remark("if the files need no copy; otherwise move them into a share"))
	return []control.Condition{note}
}

// maxCheckedFolders limits the search for a folder that can be converted, which every status repeats.
const maxCheckedFolders = 10

package api

import (
	"context"
	"errors"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/warning"
)

// PlainFolders returns the paths of the folders that the notes of a status name as not being shares.
func (a *API) PlainFolders(st control.Status) (paths []string) {
	for _, p := range st.Pools {
		isNote := func(c control.Condition) bool { return c.Code == warncode.PoolFolders && c.Subject == p.Name }
		if !p.Self || !slices.ContainsFunc(st.Warnings, isNote) {
			continue
		}
		for _, name := range a.plainFoldersOf(p, st.Send) {
			paths = append(paths, path.Join(p.Path, name))
		}
	}
	return paths
}

func (a *API) plainFoldersOf(p control.Pool, tasks []control.Task) []string {
	names, _ := stall.Try(a.Engine.Pools.Mounts.At(p.Path), func() []string { return btrfs.Folders(p.Path) })
	return warning.DataFolders(p.Name, p.Path, names, a.vaultDirectories(), tasks)
}

// folderNotes returns the note about the plain folders of a local pool, if it has the owner's data. Before the first task, that
// is any pool but the system's; one that accepts copies counts only once there is a policy.
func (a *API) folderNotes(ctx context.Context, p control.Pool, tasks []control.Task, hasPolicy bool) []control.Condition {
	isSource := slices.ContainsFunc(tasks, func(t control.Task) bool { return t.Enabled && t.Pool == p.Name })
	mayBecomeSource := len(tasks) == 0 && p.Path != "/" && (hasPolicy || len(p.ReceivesFrom) == 0)
	if !isSource && !mayBecomeSource {
		return nil
	}
	pool, _ := a.Engine.Pools.Named(p.Name)
	return warning.Folders(p.Name, p.Path, a.plainFoldersOf(p, tasks), func(dir string) *problem.Error {
		refusal, isExplained := errors.AsType[*problem.Error](a.svc.Conversions.Check(ctx, pool, dir))
		if !isExplained || refusal.Code != problem.CodeNotConvertible { // the command reports any other error
			return nil
		}
		return refusal
	})
}

// withFolderNote adds to e the first note about plain folders, if this appliance has no share that a hint could protect.
func (a *API) withFolderNote(ctx context.Context, e *problem.Error) *problem.Error {
	local, err := a.LocalPools(ctx)
	if err != nil || len(a.sharesWith(ctx, nil)) > 0 { // status reports pools that cannot be read
		return e
	}
	for _, p := range local {
		if notes := a.folderNotes(ctx, p, nil, true); len(notes) > 0 {
			explained := problem.Errorf(e.Code, "%s", e.Msg).Fact("%s", notes[0].Text)
			explained.Hints = slices.Concat(notes[0].Hints, e.Hints)
			return explained
		}
	}
	return e
}

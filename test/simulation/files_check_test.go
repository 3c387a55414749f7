package simulation

import (
	"maps"
	"slices"
	"strings"

	"btrmesh/mesh/core/control"
)

// copies returns the files of each snapshot in the second pool, by subvolume.
func (f *filing) copies() map[string][]map[string]string {
	copies := map[string][]map[string]string{}
	for subvolume := range f.live {
		for _, got := range f.Committed(f.Member, subvolume) {
			files, err := f.USB.Fake.FilesOf(got.UUID)
			f.Check(err)
			copies[subvolume] = append(copies[subvolume], files)
		}
	}
	return copies
}

// isWholeIn reports whether a place has each subvolume in its state of that moment.
func (m moment) isWholeIn(copies map[string][]map[string]string) bool {
	for subvolume, files := range m.tree {
		if !slices.ContainsFunc(copies[subvolume], func(copied map[string]string) bool { return maps.Equal(copied, files) }) {
			return false
		}
	}
	return !m.isUncertain
}

func (t tree) files() (names []string) {
	for _, files := range t {
		names = slices.AppendSeq(names, maps.Keys(files))
	}
	return names
}

// checkRetention requires a whole restore point. A file that has been in one must have a copy for as long as retention keeps
// a time at which the share had it.
func (f *filing) checkRetention() {
	copies := f.copies()
	names := f.snapshotNames()
	hasWhole := false
	for _, name := range names {
		if !f.moments[name].isWholeIn(copies) {
			continue
		}
		hasWhole = true
		for _, file := range f.moments[name].files() {
			f.wasSecure[file] = true
		}
	}
	isCopied := map[string]bool{}
	for _, snapshots := range copies {
		for _, files := range snapshots {
			for file := range files {
				isCopied[file] = true
			}
		}
	}
	for _, name := range names[max(len(names)-keptSnapshots, 0):] {
		for _, file := range f.moments[name].files() {
			if f.wasSecure[file] && !isCopied[file] {
				f.fail("a file expired early: the share had %s at %s", file, name)
			}
		}
	}
	if !hasWhole {
		f.fail("no whole restore point remains: %s", f.KeptBy(filedShare))
	}
}

// checkRestore restores a snapshot beside the share, checks the result and deletes it.
func (f *filing) checkRestore() {
	const restored = "restored"
	name := f.pick(f.snapshotNames())
	req := control.RestoreShare{Share: f.taskOf(filedShare), At: name, As: restored, AllowMissing: true}
	var result control.Operation
	f.Check(f.RestoreShare(f.Ctx(), req, func(o control.Operation) error {
		result = o
		return nil
	}))
	if result.Error != nil {
		f.fail("the restore of %s failed: %s", name, result.Error.Text())
	}
	f.note("restore %s", name)
	f.checkResult(name, restored, result.Warning)
	for _, subvolume := range slices.Backward(f.live.names()) {
		at := restored + strings.TrimPrefix(subvolume, filedShare)
		if _, err := f.Fake.Share(f.Ctx(), at); err == nil {
			f.DeleteShares(at)
		}
	}
}

func (f *filing) checkRollback() {
	name := f.pick(f.snapshotNames())
	f.note("roll back to %s", name)
	result := f.TryRollback(control.Rollback{Shares: []string{filedShare}, To: name, AllowMissing: true})
	if result.Error != nil {
		f.fail("the rollback failed: %s", result.Error.Text())
	}
	f.checkResult(name, filedShare, strings.Join(slices.Concat(result.Warnings, result.Shares[0].Warnings).Strings(), "; "))
}

// checkResult requires that a restore has returned each part, or that its warnings name the part or one around it.
func (f *filing) checkResult(snapshot, share, warnings string) {
	then := f.moments[snapshot]
	var named []string
	for _, subvolume := range then.names() {
		inShare := strings.TrimPrefix(subvolume, filedShare)
		files, _ := f.Fake.Files(share + inShare) // a part that was left out has none
		isInNamed := slices.ContainsFunc(named, func(outer string) bool { return strings.HasPrefix(subvolume, outer+"/") })
		switch {
		case maps.Equal(files, then.tree[subvolume]), isInNamed:
		case inShare != "" && strings.Contains(warnings, inShare[1:]+" "):
			named = append(named, subvolume)
		default:
			f.fail("a part is neither returned nor named: %s has %v, want %v; warnings: %s", subvolume, files, then.tree[subvolume], warnings)
		}
	}
}

package warning

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// maxGapHints limits the files of one share that get a command of their own.
const maxGapHints = 3

// unreadableFiles returns a warning for each share whose copies lack files that its disk cannot read.
func (svc *Service) unreadableFiles() (list []control.Condition, _ error) {
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	isListed := map[btrfs.UUID]bool{}
	for _, t := range tasks {
		gaps := btrfs.GapList(t.Gaps).Gaps()
		if !t.Enabled || gaps.IsEmpty() || isListed[t.ShareUUID] {
			continue
		}
		isListed[t.ShareUUID] = true
		hints := hint.List{
			hint.Say("restore or delete each file; an administrator of this appliance sees the names in the status"),
			hint.Say("check the disks of pool %s with btrfs scrub", t.PoolName),
		}
		c := apiview.Condition(warncode.ShareUnreadableFiles, phrase.Sprintf("%s:%s", t.PoolName, t.Share), hints,
			"the disk cannot read %s of %s. The rest is copied, and the copies keep any earlier version.",
			quantity.Count(int64(gaps.Count()), "file"), t.Share)
		c.Scope.Shares = []string{t.Share}
		c.Scope.Evidence = gaps.Digest
		for _, gap := range gaps.Named[:min(len(gaps.Named), maxGapHints)] {
			c.Scope.Unreadable = append(c.Scope.Unreadable, shell.EscapePath(t.PoolName+":"+t.Share)+"/"+gap.Path)
		}
		c.Scope.MoreUnreadable = gaps.Count() - len(c.Scope.Unreadable)
		list = append(list, c)
	}
	return list, nil
}

// withUnreadableNames replaces the first hint of unreadableFiles with commands for the files, and adds their names to the text.
func withUnreadableNames(text phrase.Text, hints hint.List, scope control.Scope) (phrase.Text, hint.List) {
	files := scope.Unreadable
	if len(files) == 0 {
		return text, hints
	}
	var restores hint.List
	for _, file := range files {
		restores = append(restores, hint.Restore.For(file).Switch("--overwrite").Remark("its last good version; or delete the file"))
	}
	named := strings.Join(files, ", ")
	if scope.MoreUnreadable > 0 {
		named += fmt.Sprintf(" and %d more", scope.MoreUnreadable)
	}
	return text + phrase.Sprintf(" Unreadable: %s.", named), slices.Concat(restores, hints[min(len(hints), 1):])
}

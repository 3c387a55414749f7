package apiview

import (
	"cmp"
	"fmt"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/mesh/facts/inventory"
)

// Finding returns the warning about files that the copies of a share lack. It is a notice while there are none.
func Finding(f coverage.Finding) control.Condition {
	dismissal := f.Dismissal()
	accept := hint.NoticeDismiss.For(dismissal.Code, dismissal.Subject).Remark("if those files need no copy")
	c := ConditionAt(control.Degraded, dismissal.Code, phrase.Of(dismissal.Subject), append(findingHints(f), accept), "%s.", FindingText(f))
	if f.Content != coverage.UncopiedFiles {
		c.Level = control.Note
		c.Hints = hint.List{hint.NoticeDismiss.For(dismissal.Code, dismissal.Subject).Remark("if files there never need a copy")}
	}
	c.Scope.Evidence = dismissal.Text
	return c
}

// FindingText describes f in a sentence without its full stop.
func FindingText(f coverage.Finding) string {
	share := shell.Plain(f.Share.Name)
	at := shell.Plain(f.Path())
	switch f.Kind {
	case coverage.MountInside:
		switch {
		case f.Content == coverage.NoFiles:
			return fmt.Sprintf("%s is a mount inside %s: it is empty, and files that are saved there get no copy", at, share)
		case f.Content == coverage.CopiedImage:
			return fmt.Sprintf("%s is a mount inside %s: its files are copied and restored only as their image file", at, share)
		case f.Ignored.Pattern != "":
			return fmt.Sprintf("%s is a mount inside %s: its files have no copy, because the pattern %s leaves them out of %s",
				at, share, shell.Plain(f.Ignored.Pattern), shell.Plain(f.Other.Name))
		}
		return fmt.Sprintf("%s is a mount inside %s: its files are in no snapshot, so they are neither copied nor restored", at, share)
	case coverage.ReplacedMounted:
		old := cmp.Or(shell.Plain(f.Other.Name), "the subvolume")
		return fmt.Sprintf("%s still shows %s, which %s has replaced: files that clients save there have no copy", at, old, share)
	case coverage.DeletedMounted:
		return fmt.Sprintf("%s still shows a deleted subvolume instead of %s", at, share)
	case coverage.ReplicaMounted:
		return fmt.Sprintf("%s shows a replica instead of the share %s", at, share)
	case coverage.SavedUnmounted:
		return fmt.Sprintf("%s is not mounted at %s: the files there have no copy, and a mount or a restart would hide them", share, at)
	case coverage.OtherMounted:
		return fmt.Sprintf("%s shows %s instead of the share %s", at, cmp.Or(shell.Plain(f.Other.Name), "another subvolume"), share)
	default:
		return fmt.Sprintf("%s has replaced %s, which has newer files that have no copy", share, at)
	}
}

func findingHints(f coverage.Finding) hint.List {
	protect := hint.Protect.For(f.Other.Address()).Remark("copies it as a share of its own")
	switch {
	case f.Ignored.Pattern != "":
		return hint.List{advice.RemovePatterns(f.Ignored.Task, f.Ignored.Policy).Remark("or narrow that pattern")}
	case f.Kind == coverage.ReplacedChanged && f.Other.Path != "" && f.Share.Path != "":
		return hint.List{hint.Shell("sudo diff -rq %s %s", f.Other.Path, f.Share.Path).Intro("to see the differences"), protect}
	case f.Kind == coverage.ReplacedChanged, f.Kind == coverage.MountInside && f.Other.Name != "":
		return hint.List{protect}
	case f.Kind == coverage.MountInside:
		return hint.List{hint.Shell("findmnt", f.Mount.Path).Remark("to have its files copied, move them into a share")}
	}
	return hint.List{MountHint(f)}
}

// UncopiedText describes the data that is in no share, in a sentence without its full stop. It is empty if there is none.
func UncopiedText(u inventory.Uncopied) string {
	var lists []string
	add := func(kind string, paths []string) {
		if len(paths) > 1 {
			kind += "s"
		}
		if len(paths) > 0 {
			lists = append(lists, "the "+kind+" "+shell.Plain(btrfs.Some(paths)))
		}
	}
	add("disk", u.Disks)
	add("folder", u.Folders)
	add("read-only subvolume", u.ReadOnly)
	add("writable snapshot", u.Changed)
	add("unmounted subvolume", u.Outside)
	add("file", u.Files)
	if len(lists) == 0 {
		return ""
	}
	return "this data is in no share, so it has no copy: " + strings.Join(lists, "; ")
}

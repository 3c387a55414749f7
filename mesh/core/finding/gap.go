package finding

import (
	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Unreadable means that the snapshot lacks files which its source could not read.
type Unreadable struct {
	Snapshot string
	Files    btrfs.Gaps
}

func (f Unreadable) explain(subject string) hint.Hint {
	return about(subject,
		"snapshot %s lacks %s, which its source could not read; restore such a file by its own name to get its last good version",
		phrase.Snapshot(f.Snapshot), f.Files.Some())
}

// UnnamedFilesStay means that a change in place cannot tell the unreadable files of some folders from newer ones.
type UnnamedFilesStay struct{ Folders []btrfs.GapFolder }

func (f UnnamedFilesStay) explain(subject string) hint.Hint {
	var folders []string
	for _, folder := range f.Folders {
		folders = append(folders, folder.Path+"/")
	}
	return about(subject, "the snapshot cannot name all unreadable files, so every file that it lacks stays in %s", btrfs.Some(folders))
}

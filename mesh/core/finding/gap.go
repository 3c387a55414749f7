package finding

import (
	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Unreadable means that the snapshot lacks files which its source could not read.
type Unreadable struct {
	Snapshot string
	Files    []string // escaped as by shell.EscapePath
}

func (f Unreadable) explain(subject string) hint.Hint {
	return about(subject,
		"snapshot %s lacks %s, which its source could not read; restore such a file by its own name to get its last good version",
		phrase.Snapshot(f.Snapshot), btrfs.Some(f.Files))
}

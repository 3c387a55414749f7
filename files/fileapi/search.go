package fileapi

import (
	"cmp"

	"btrmesh/internal/phrase"
)

// RecentDays is how long a deletion counts as recent.
const RecentDays = 30

// SearchFiles requests the matching names in all snapshots of all shares and replicas.
type SearchFiles struct {
	Words string `query:"words"` // see FindFiles.Words; the name of the share counts as a directory
	Below string `query:"below"` // an absolute directory, such as a pool; only the live shares in it are searched
	Limit int    `query:"limit"` // for each share; 0: DefaultFilePage
}

// ListDeletions requests the paths that were deleted or moved in any share or replica during the last RecentDays.
type ListDeletions struct {
	Limit int `query:"limit"` // for the deleted paths of each share, and again for the moved ones; 0: DefaultFilePage
}

// FoundFiles is the answer of one share to SearchFiles or ListDeletions. A nested subvolume answers as a share of its own.
// Answers are sent as they arrive. The last has no Pending, and its Head.Silent names every place that was not searched.
type FoundFiles struct {
	Share   string      `json:"share,omitempty"`    // absent if there are no shares
	Address string      `json:"address,omitempty"`  // selects the share unambiguously at the start of a path
	LiveDir string      `json:"live_dir,omitempty"` // see FileList
	Entries []FileEntry `json:"entries"`            // matches by path, deletions newest first; Since marks the missing ones
	More    bool        `json:"more,omitempty"`     // the limit has cut Entries short
	Problem phrase.Text `json:"problem,omitempty"`  // why the share could not be fully searched

	// ShareDeleted means that the share itself is missing. Among the deletions, the entry "." then stands for it.
	ShareDeleted bool `json:"-"`
	// DeletedIn counts the deleted entries of each directory, including those that the limit has cut. A search leaves it nil.
	DeletedIn map[string]int64 `json:"-"`

	Partial bool `json:"partial,omitempty"` // only some local snapshots were searched; a later answer for the share replaces this one
	Pending int  `json:"pending"`           // the shares whose last answer is yet to come
}

// NewestDeletionFirst orders missing entries by GoneAt.
func NewestDeletionFirst(a, b FileEntry) int {
	return cmp.Or(b.GoneAt.Compare(a.GoneAt), b.TakenAt.Compare(a.TakenAt))
}

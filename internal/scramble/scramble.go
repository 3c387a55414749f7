// Package scramble looks at a bounded sample of changed files for evidence that readable ones were encrypted.
package scramble

// MaxBytes is the most that one review of a snapshot may read.
const MaxBytes = 1 << 20

// HeadSize is the length of the start of a file that shows whether it is readable.
const HeadSize = pageSize

// Enough is the number of scrambled files that is evidence of an attack in a share of any size.
const Enough = 20

// Finding is the result of a sample. Its paths are relative to the subvolume.
type Finding struct {
	// Scrambled counts the sampled files that were readable, and were replaced by unreadable ones. There may be more.
	Scrambled int64
	// Folder is the innermost folder that contains those files or, if there are none, all lost files. It is empty for the top.
	Folder string
	// IsConfined means that each lost file outside Folder was examined, and has a readable successor.
	IsConfined bool
	Examples   []string // up to three of the unreadable files
	Owner      uint32   // the user ID that most of the unreadable files have
	BytesRead  int64
}

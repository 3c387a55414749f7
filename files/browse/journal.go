package browse

import (
	"context"
	"crypto/sha256"
	"os"
	"path"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// journalSuffixes turn the name of a database into those of the files that SQLite or DuckDB apply when they open it.
var journalSuffixes = []string{"-wal", indexSuffix, "-journal", ".wal"}

const (
	indexSuffix  = "-shm" // SQLite rebuilds that file
	maxNameBytes = 255
)

// journalMagic has the bytes with which a journal begins, by suffix. SQLite ignores a file that begins otherwise. DuckDB's
// journal has no signature.
var journalMagic = map[string]string{"-wal": "\x37\x7f\x06", "-journal": "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7", ".wal": ""}

// isJournal reports whether a database would apply f under the given name.
func (f fileContent) isJournal(name string) (bool, error) {
	database, _ := databaseOf(name)
	magic, isApplied := journalMagic[strings.TrimPrefix(name, database)]
	if database == "" || !isApplied || f.size == 0 {
		return false, nil
	}
	head, err := f.head(len(magic))
	return err == nil && head == magic, err
}

// databaseOf returns the path of the database to which a file would belong as a journal.
func databaseOf(name string) (string, bool) {
	for _, suffix := range journalSuffixes {
		database, isJournal := strings.CutSuffix(name, suffix)
		if isJournal && database != "." && filetree.ValidPath(database) {
			return database, true
		}
	}
	return "", false
}

// isStaleJournal reports whether t, which is to be restored as a path of the share, would become the journal of a
// database other than the one in its snapshot. That would corrupt the database.
func (f *refilling) isStaleJournal(ctx context.Context, name string, t tree) (bool, error) {
	database, isJournal := databaseOf(name)
	if !isJournal || !t.root.Entry.IsRegular() {
		return false, nil
	}
	stored, _ := databaseOf(t.history.path)
	return f.differsFromSnapshot(ctx, database, stored, t)
}

// packedRefsOf returns the path of the file into which git would pack the references at a path.
func packedRefsOf(name string) (string, bool) {
	repository, _, isRef := strings.Cut(name, ".git/refs/")
	return repository + ".git/packed-refs", isRef
}

// checkGitRef returns errStaleRef if t, which is to be restored as a path of the share, may override a newer packed
// reference. That would set a branch back.
func (f *refilling) checkGitRef(ctx context.Context, name string, t tree) error {
	packed, _ := packedRefsOf(name)
	stored, isRef := packedRefsOf(t.history.path)
	if !isRef || !nesting.Contains(f.history.path, packed) {
		return nil
	}
	if differs, err := f.differsFromSnapshot(ctx, packed, stored, t); err != nil || !differs {
		return err
	}
	return errStaleRef
}

// checkJournalsOf fails if t, which is to be restored as a path of the share, would become the database of a journal
// other than the one in its snapshot.
func (f *refilling) checkJournalsOf(ctx context.Context, name string, t tree, dest destination) error {
	if !t.root.Entry.IsRegular() {
		return nil
	}
	for _, suffix := range journalSuffixes {
		journal := name + suffix
		if suffix == indexSuffix || len(path.Base(journal)) > maxNameBytes || f.passed[journal] != nil {
			continue
		}
		differs, err := f.differsFromSnapshot(ctx, journal, t.history.path+suffix, t)
		if err != nil {
			return err
		}
		if differs {
			return problem.Errorf(problem.CodeFileExists, "%s was left out, because the newer journal %s would corrupt it; move that away first.",
				shell.EscapePath(name), shell.EscapePath(path.Base(journal))).
				Hint(restoreBesideHint(t.history.subject(), t.root.snapshot.name, dest.name))
		}
	}
	return nil
}

// differsFromSnapshot reports whether the destination has a file for a path of the share, and it is not the one that
// the snapshot of t has at the path stored.
func (f *refilling) differsFromSnapshot(ctx context.Context, name, stored string, t tree) (bool, error) {
	now, exists, err := f.presentFile(ctx, name)
	if err != nil || !exists {
		return false, err
	}
	return t.differsFrom(ctx, stored, now)
}

// presentFile returns the regular file that the destination has for a path of the share, or would have after a dry run.
func (f *refilling) presentFile(ctx context.Context, name string) (file fileContent, exists bool, err error) {
	if at, isPassed := f.passed[name]; isPassed {
		t, err := f.selectEntry(ctx, name, at)
		return t.content(ctx), t.root.Entry.IsRegular(), err
	}
	rel, _ := filetree.Rel(f.history.path, name)
	found, err := f.statDestination(ctx, rel, false)
	digest := func() ([sha256.Size]byte, error) {
		read, err := f.statDestination(ctx, rel, true)
		return read.Digest, err
	}
	return fileContent{size: found.Entry.Size, digest: digest}, found.Entry.IsRegular(), err
}

// statDestination looks up a path below the destination. The result is zero if there is none.
func (f *refilling) statDestination(ctx context.Context, rel string, digest bool) (Match, error) {
	dir, err := f.spelling.open(path.Dir(rel))
	if err != nil {
		return Match{}, err
	}
	defer dir.Close()
	if !dir.IsDir { // it comes back with its first entry; see noteMoves
		return Match{}, nil
	}
	live := &Local{Open: func(btrfs.UUID) (*os.File, error) { return dir.OpenDir() }}
	live.Add(Snapshot{}, btrfs.UUID{})
	found, err := live.Stat(ctx, StatQuery{Snapshots: []btrfs.UUID{{}}, Path: path.Base(f.spelling.stored(rel)), Digest: digest})
	if err != nil || len(found) == 0 {
		return Match{}, err
	}
	if found[0].Problem != "" {
		return Match{}, problem.Errorf(problem.CodeFileUnreadable, "%s cannot be read, so the file that belongs to it was not restored: %s.",
			shell.EscapePath(rel), shell.EscapePath(found[0].Problem))
	}
	return found[0], nil
}

package browse

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
)

// A restore from another appliance keeps its large files when it is interrupted. Repeating it continues them,
// and compares each with a checksum from the holder.

var (
	// errHaveData ends a read, so that the next one can start after the data that the sink has.
	errHaveData = errors.New("the destination has the beginning of the file")
	errKeptData = errors.New("the data that was kept from an interrupted restore differs from the snapshot")
)

// resumingSink is a sink that may already have the beginning of a file.
type resumingSink interface{ Have() int64 }

// runResuming calls write, and again without the kept files if they turn out to be wrong.
func (r *restoring) runResuming(ctx context.Context, write func(context.Context) error) error {
	before := *r
	err := write(ctx)
	if !errors.Is(err, errKeptData) {
		return err
	}
	*r = before
	r.stubs = map[string]bool{}
	r.warn(phrase.Sprintf("%s, so it was fetched again", errKeptData))
	return write(ctx)
}

// settleKept leaves the kept files if the restore ended with an interruption, and removes them otherwise.
func (r *restoring) settleKept(ctx context.Context, kept *filetree.Kept, err error) error {
	if err == nil { // they were removed before the commit
		return nil
	}
	if !r.interrupted && ctx.Err() == nil {
		return errors.Join(err, kept.Remove())
	}
	size, closeErr := kept.Close()
	if size == 0 || closeErr != nil || ctx.Err() != nil {
		return errors.Join(err, closeErr)
	}
	return problem.AsError(err).Fact("%s is kept in %s at the destination; repeat the command to continue, or delete that directory",
		quantity.IEC.Size(size), kept.Name())
}

// verifyReused fails unless the files that were continued equal those in the snapshot.
func (r *restoring) verifyReused(ctx context.Context, content selection, files []filetree.ReusedFile) error {
	for _, file := range files {
		var failures []string
		isVerified := false
		for _, source := range content.sources {
			if marked, _ := content.history.damageOf(source); slices.Contains(marked, file.Path) {
				continue
			}
			found, err := source.holder.Store.Stat(ctx, StatQuery{Snapshots: []btrfs.UUID{source.Snapshot}, Path: file.Path, Digest: true})
			if err != nil {
				failures = append(failures, shell.EscapePath(fmt.Sprintf("the copy on %s failed: %v", source.holder, err)))
			}
			isVerified = err == nil && len(found) == 1 && found[0].Problem == "" && found[0].Digest == file.Digest
			if isVerified {
				break
			}
		}
		switch {
		case isVerified:
		case len(failures) > 0:
			r.interrupted = true
			return fail.NoReadableCopy(content.history.subject(), phrase.Each(failures))
		default:
			return errKeptData
		}
	}
	return nil
}

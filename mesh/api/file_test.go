package api

import (
	"context"
	"errors"
	"slices"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
)

func TestRestoreFiles_KeepsItsResultsWhenCancelled(t *testing.T) {
	restore := func(_ context.Context, req fileapi.RestoreFile, send func(fileapi.FileRestore) error) error {
		switch req.Path {
		case "exists":
			return fail.FileExists(req.Path)
		case "cancelled":
			return errors.Join(send(fileapi.FileRestore{To: req.Path, DoneBytes: 2, SavedSnapshot: "saved"}), context.Canceled)
		}
		return send(fileapi.FileRestore{To: req.Path, DoneBytes: 5, Done: true})
	}
	reqs := []fileapi.RestoreFile{{Path: "first"}, {Path: "exists"}, {Path: "cancelled"}, {Path: "last"}}
	var doneBytes int64
	result, err := restoreInOrder(t.Context(), restore, reqs, func(n int64) { doneBytes = n })
	if !errors.Is(err, context.Canceled) || doneBytes != 7 {
		t.Errorf("%v after %d bytes", err, doneBytes)
	}
	if len(result.Restored) != 1 || !slices.Equal(result.Existing, []string{"exists"}) || result.Unfinished == nil || !result.CanUndo() {
		t.Errorf("%+v", result)
	}
}

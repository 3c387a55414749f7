package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// TestRestore restores one file from a copy to a new name, compares it with the original, and records the result.
// A failure is a condition until its file passes, or can no longer be tested and another one passes. A request
// without a path repeats the failed test.
func (a *API) TestRestore(ctx context.Context, req fileapi.TestRestore) (control.RestoreTest, error) {
	unsettled, err := a.repeatableFailure(ctx)
	if err != nil {
		return control.RestoreTest{}, err
	}
	req.Path = cmp.Or(req.Path, unsettled)
	test, err := a.tryRestore(ctx, req)
	if failure, failed := errors.AsType[*browse.TrialError](err); failed {
		a.recordFailedTest(failure.Test)
	}
	if err != nil {
		return control.RestoreTest{}, err
	}
	if req.DryRun {
		would := fmt.Sprintf("restore %s from %s as %s", test.Path, test.Location, test.To)
		return control.RestoreTest{RestoreTest: test, Plan: &control.Plan{Would: phrase.Of(would)}}, nil
	}
	a.Log.Info("restore tested", "to", test.To, "from", test.Location)
	if unsettled != "" && unsettled != test.Path {
		return control.RestoreTest{RestoreTest: test}, nil
	}
	if err := a.storeRestoreTests(restoreTestRecord(test), state.RestoreTest{}); err != nil {
		return control.RestoreTest{}, fmt.Errorf("record the test of %s: %w", test.To, err)
	}
	return control.RestoreTest{RestoreTest: test}, nil
}

// repeatableFailure returns the path of the file that failed its test, or "" if there is none or it cannot be tested now.
func (a *API) repeatableFailure(ctx context.Context) (string, error) {
	me, err := state.Read(a.Store, (*state.Tx).Appliance)
	if err != nil {
		return "", fmt.Errorf("read appliance: %w", err)
	}
	again := fileapi.TestRestore{Path: me.FailedRestoreTest.Path, DryRun: true}
	if again.Path == "" {
		return "", nil
	}
	if _, err := a.tryRestore(ctx, again); err != nil {
		return "", ctx.Err()
	}
	return again.Path, nil
}

// recordFailedTest logs its error, which must not hide the result of the test.
func (a *API) recordFailedTest(test fileapi.RestoreTest) {
	test.TestedAt = a.Now().UTC()
	if err := a.storeRestoreTests(state.RestoreTest{}, restoreTestRecord(test)); err != nil {
		a.Log.Error("failed restore test not recorded", "err", err)
	}
}

func (a *API) storeRestoreTests(passed, failed state.RestoreTest) error {
	return a.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			me.RestoreTest = passed
			me.FailedRestoreTest = failed
		})
	})
}

func restoreTestRecord(test fileapi.RestoreTest) state.RestoreTest {
	return state.RestoreTest{
		At: test.TestedAt, Path: test.Path, To: test.To, Location: test.Location, SizeBytes: test.SizeBytes, Taken: test.TakenAt,
	}
}

// LastRestoreTest returns the last successful TestRestore. Its TestedAt is zero if there was none, or if one has
// failed since.
func (a *API) LastRestoreTest() (fileapi.RestoreTest, error) {
	me, err := state.Read(a.Store, (*state.Tx).Appliance)
	if err != nil {
		return fileapi.RestoreTest{}, fmt.Errorf("read appliance: %w", err)
	}
	last := me.RestoreTest
	return fileapi.RestoreTest{
		Path: last.Path, To: last.To, Location: last.Location, SizeBytes: last.SizeBytes, TakenAt: last.Taken, TestedAt: last.At,
	}, nil
}

// tryRestore waits for every place, because the distant ones are the ones to test.
func (a *API) tryRestore(ctx context.Context, req fileapi.TestRestore) (test fileapi.RestoreTest, err error) {
	err = a.svc.Files.Browse(ctx, func(b *browse.Browser) (err error) {
		test, err = b.TestRestore(stall.Patient(ctx), req)
		return err
	})
	return test, err
}

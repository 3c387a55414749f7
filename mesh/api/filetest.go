package api

import (
	"context"
	"fmt"

	"btrmesh/internal/browse"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// TestRestore restores one file from a copy to a new name, compares it with the original, and records a success.
func (a *API) TestRestore(ctx context.Context, req control.TestRestore) (control.RestoreTest, error) {
	test, err := askBrowser(ctx, a, (*browse.Browser).TestRestore, req)
	if err != nil {
		return control.RestoreTest{}, err
	}
	if req.DryRun {
		test.Plan = req.Would("restore %s from %s as %s", test.Path, test.Location, test.To)
		return test, nil
	}
	record := state.RestoreTest{
		At: test.TestedAt, Path: test.Path, To: test.To, Location: test.Location, SizeBytes: test.SizeBytes, Taken: test.TakenAt,
	}
	err = a.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.RestoreTest = record })
	})
	if err != nil {
		return control.RestoreTest{}, fmt.Errorf("record the test of %s: %w", test.To, err)
	}
	a.Log.Info("restore tested", "to", test.To, "from", test.Location)
	return test, nil
}

// LastRestoreTest returns the last successful TestRestore. Its TestedAt is zero if there was none.
func (a *API) LastRestoreTest() (control.RestoreTest, error) {
	me, err := state.Read(a.Store, (*state.Tx).Appliance)
	if err != nil {
		return control.RestoreTest{}, fmt.Errorf("read appliance: %w", err)
	}
	last := me.RestoreTest
	return control.RestoreTest{
		Path: last.Path, To: last.To, Location: last.Location, SizeBytes: last.SizeBytes, TakenAt: last.Taken, TestedAt: last.At,
	}, nil
}

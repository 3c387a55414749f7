package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// checkState reports damage on the read-only fake and success otherwise.
func (f *fake) checkState(context.Context, control.None) (control.StateCheck, error) {
	if f.access == control.Read {
		found := errors.New("state /var/lib/btrmesh/state is damaged: 000003.sst: checksum mismatch")
		return control.StateCheck{}, problem.Fail(problem.CodeStateDamaged, "appliance", "nas-a", "found", found)
	}
	return control.StateCheck{Entries: 1234, Bytes: 3 * mib}, nil
}

// backUpState makes a real backup, of an appliance that has one task.
func (f *fake) backUpState(_ context.Context, req control.BackUpState) (b control.StateBackup, err error) {
	dir, err := os.MkdirTemp("", "fake")
	if err != nil {
		return b, err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a temporary directory
	identity, err := certs.CreateIdentity(filepath.Join(dir, "key"))
	if err != nil {
		return b, err
	}
	store, err := state.OpenMemory()
	if err != nil {
		return b, err
	}
	defer store.Close() //nolint:errcheck // in memory
	err = store.Update(func(tx *state.Tx) error {
		return errors.Join(tx.PutAppliance(state.Appliance{ID: identity.ID(), Name: "nas-a"}),
			tx.PutTask(state.Task{Name: "photos-nas-b"}))
	})
	if err != nil {
		return b, err
	}
	var key []byte
	if *req.WithKey {
		if key, err = os.ReadFile(filepath.Join(dir, "key")); err != nil {
			return b, err
		}
	}
	b.Content, err = store.Backup(key)
	return b, err
}

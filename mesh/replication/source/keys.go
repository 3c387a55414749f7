package source

import (
	"errors"
	"fmt"

	"btrmesh/internal/problem"
	"btrmesh/mesh/facts/shares"
)

// keysError refuses to send a snapshot with the keys of this appliance to a pool.
type keysError struct{ refusal *problem.Error }

func (e *keysError) Error() string { return e.refusal.Error() }
func (e *keysError) Unwrap() error { return e.refusal }

func isKeysError(err error) bool { return errors.As(err, new(*keysError)) }

// checkKeys fails if the snapshot of the run has the keys. They may have moved into the share after its task was added.
func (s *sending) checkKeys() error {
	if s.isForwarding() {
		return nil
	}
	hasKeys, err := s.svc.Keys.AreInSnapshot(s.pool, s.share, s.snap)
	if err != nil {
		return fmt.Errorf("look for the keys in %s: %w", s.snap.Name, err)
	}
	if hasKeys {
		return &keysError{shares.RefuseKeys(s.pool.Name + ":" + s.share.Name)}
	}
	return nil
}

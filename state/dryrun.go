package state

import "errors"

// Change is like [Store.Update], but rolls the transaction back if dry is set.
func (s *Store) Change(dry bool, fn func(*Tx) error) error {
	rollBack := errors.New("dry run")
	err := s.Update(func(tx *Tx) error {
		if err := fn(tx); err != nil || !dry {
			return err
		}
		return rollBack
	})
	if errors.Is(err, rollBack) {
		return nil
	}
	return err
}

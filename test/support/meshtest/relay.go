package meshtest

import "btrmesh/state"

// AddReleasedRelay adds a relay like that of an earlier release, which takes no parts along.
func (m *Member) AddReleasedRelay(replica string, to *Member, every int64) {
	m.T.Helper()
	m.SwitchService(false)
	name := m.Add(replica, to, every)
	m.Update(func(tx *state.Tx) error {
		all, err := tx.Tasks()
		m.Check(err)
		for _, t := range all {
			if t.RelayedWith != "" {
				m.Check(tx.DeleteTask(t.Name))
			}
		}
		return tx.ChangeTask(name, func(t *state.Task) { t.RelaysParts = false })
	})
	m.SwitchService(true)
}

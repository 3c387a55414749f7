package alert

import (
	"fmt"
	"slices"

	"btrmesh/state"
)

// entriesPerUpdate keeps a transaction within the store's size limit, even with the largest entries.
const entriesPerUpdate = 32

// archive keeps a ledger in the store, so that a restart neither repeats nor loses an alert. It is not
// safe for concurrent use.
type archive struct {
	store  *state.Store
	ledger *ledger

	// needsCleanup is true while the store may hold corrupt entries.
	needsCleanup bool
}

// openArchive loads the ledger. With an error, the archive is usable but lacks the unreadable entries.
func openArchive(store *state.Store) (*archive, error) {
	stored, err := state.Read(store, (*state.Tx).AlertDeliveries)
	a := &archive{store: store, ledger: newLedger(stored), needsCleanup: err != nil}
	if err != nil {
		return a, fmt.Errorf("read alerts: %w", err)
	}
	return a, nil
}

// save stores the changes to the ledger. After a failure, the next call stores the rest.
func (a *archive) save() error {
	for entries := range slices.Chunk(a.ledger.changed(), entriesPerUpdate) {
		if err := a.store.Update(func(tx *state.Tx) error { return putEntries(tx, entries) }); err != nil {
			return fmt.Errorf("store alerts: %w", err)
		}
		a.ledger.markSaved(entries)
	}
	if !a.needsCleanup {
		return nil
	}
	if err := a.store.Update((*state.Tx).DeleteCorruptAlertDeliveries); err != nil {
		return fmt.Errorf("delete corrupt alerts: %w", err)
	}
	a.needsCleanup = false
	return nil
}

func putEntries(tx *state.Tx, entries []entry) error {
	for _, e := range entries {
		if err := putEntry(tx, e); err != nil {
			return err
		}
	}
	return nil
}

func putEntry(tx *state.Tx, e entry) error {
	if e.isFinished() {
		return tx.DeleteAlertDelivery(e.Code, e.Subject)
	}
	return tx.PutAlertDelivery(clipped(e.AlertDelivery))
}

// These limits keep a delivery below the store's limit for one value. They apply only across a restart.
const (
	maxTextBytes   = 3 << 10
	maxHintBytes   = 8 << 10 // of all hints together
	maxShareBytes  = 4 << 10 // of all names together
	maxDigestBytes = 8 << 10
)

func clipped(d state.AlertDelivery) state.AlertDelivery {
	d.Text = truncate(d.Text, maxTextBytes)
	d.Hints = leading(d.Hints, maxHintBytes)
	d.Shares = leading(d.Shares, maxShareBytes)
	d.ShareDigests = d.ShareDigests[:min(len(d.ShareDigests), maxDigestBytes)]
	d.EventDigests = d.EventDigests[:min(len(d.EventDigests), maxDigestBytes/2)]
	return d
}

// leading returns the first texts that fit into limit bytes. It cuts none, since each is a command or a name.
func leading(texts []string, limit int) []string {
	const overhead = 16 // bytes per text; also keeps their number within the store's limit
	size := 0
	for i, text := range texts {
		size += len(text) + overhead
		if size > limit {
			return texts[:i]
		}
	}
	return texts
}

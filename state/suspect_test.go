package state

import (
	"log/slog"
	"slices"
	"testing"

	"btrmesh/btrfs"
)

func TestSuspects_ExceedOneTransaction(t *testing.T) {
	s, _, err := Open(t.TempDir(), "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // the test has its result
	share := btrfs.UUID{1}
	var all []Suspect
	for inode := range uint64(30_000) {
		all = append(all, Suspect{Inode: 257 + inode, Offset: 1 << 40})
	}
	if err := s.AddSuspects(share, all); err != nil {
		t.Fatal(err)
	}
	if err := s.DropSuspects(share, all[:20_000]); err != nil {
		t.Fatal(err)
	}
	got, err := Read(s, func(tx *Tx) ([]Suspect, error) { return tx.Suspects(share) })
	if err != nil || !slices.Equal(got, all[20_000:]) {
		t.Errorf("got %d suspects, %v", len(got), err)
	}
}

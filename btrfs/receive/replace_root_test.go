//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"btrmesh/btrfs/receive"
)

func TestReceive_ReplacesModifiedSnapshotOnRequest(t *testing.T) {
	s, snaps := threeSnapshots(t)
	modified := s.replica(t).Snapshots[2]
	s.corrupt(t, modified)
	spec := s.spec(snaps[2], snaps[1])
	stream := s.send(t, formatV1, snaps[2], snaps[1])
	if _, err := s.target.Receive(t.Context(), spec, bytes.NewReader(stream)); !errors.Is(err, receive.ErrModified) {
		t.Fatalf("without the request: %v, want ErrModified", err)
	}
	spec.ReplaceModified = true
	got, err := s.target.Receive(t.Context(), spec, bytes.NewReader(stream))
	must(t, err)
	wantSame(t, s.at(snaps[2]), s.data(t, got))
	if _, err := s.target.Receive(t.Context(), spec, bytes.NewReader(stream)); !errors.Is(err, receive.ErrExists) {
		t.Errorf("a repetition: %v, want ErrExists", err)
	}
	if kept, err := os.ReadFile(filepath.Join(s.data(t, modified), "file")); err != nil || string(kept) != "changed here" {
		t.Errorf("the modified snapshot has %q, %v", kept, err)
	}
	next := s.snapshot(t)
	wantSame(t, s.at(next), s.data(t, s.receive(t, formatV1, next, snaps[2])))
}

package receive

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// stagingName returns the name of a snapshot's directory in incoming/. All attempts use the
// same name, so a retry finds the previous checkpoint.
func stagingName(source, share string, snapshot btrfs.UUID) string {
	return stagingPrefix(source, share) + snapshot.String()
}

// stagingPrefix returns the common prefix of a replica's staging directories. The share name
// is hashed because it can be arbitrary text.
func stagingPrefix(source, share string) string {
	sum := sha256.Sum256([]byte(share))
	return fmt.Sprintf("%s-%x-", source, sum[:8])
}

// discardExcept removes everything in a staging directory except the checkpoint keep, and
// returns the removed names. It continues after errors.
func (t *Target) discardExcept(dir *os.File, keep string) (removed []string, failed error) {
	names, err := entries(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if name == keep {
			continue
		}
		err := t.discard(dir, name)
		if err == nil {
			removed = append(removed, name)
		}
		failed = errors.Join(failed, err)
	}
	return removed, failed
}

// reopenToList opens dir again so that listing it leaves its access time alone.
func reopenToList(dir *os.File) (*os.File, error) {
	return btrfs.OpenBeneath(dir, ".", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOATIME)
}

// entries returns all names in dir, regardless of its current read offset.
func entries(dir *os.File) ([]string, error) {
	again, err := reopenToList(dir)
	if err != nil {
		return nil, err
	}
	defer release(again)
	names, err := again.Readdirnames(-1)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir.Name(), err)
	}
	return names, nil
}

// discardSuperseded removes the replica's other staging directories, except those in use. It
// is called when a stream starts from the beginning, which means that the source has seen the
// checkpoints and chose none.
func (t *Target) discardSuperseded(s *Spec, incoming *os.File, name string) {
	names, err := entries(incoming)
	if err != nil {
		t.log.Warn("staging not listed", "error", err)
		return
	}
	for _, other := range names {
		if other == name || !strings.HasPrefix(other, stagingPrefix(s.Source, s.Share)) || !t.claim(other) {
			continue
		}
		if err := t.discard(incoming, other); err != nil {
			t.log.Warn("staging not removed", "dir", other, "error", err)
		}
		t.unclaim(other)
	}
}

package catalog

import (
	"encoding/json"
	"fmt"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
)

// damageNote names the note that holds the model.Damage of a received snapshot.
const damageNote = "damage"

// receivedFacts are the facts of a received snapshot that take effort to read.
type receivedFacts struct {
	encoded    string // the stored provenance, which changes when restic edits a snapshot in a vault
	provenance model.Provenance
	mark       model.Damage
	isMarked   bool // otherwise the snapshot has not been examined
}

func (p *Pool) receivedFacts(replica receive.Replica, got receive.Received) (receivedFacts, error) {
	if facts, cached := p.cache.cachedReceived(got.UUID); cached && facts.encoded == got.Provenance {
		return facts, nil
	}
	defer p.takeTurn()() // a concurrent Mark must not be overwritten in the cache
	provenance, err := model.ParseProvenance(got.Provenance)
	if err != nil {
		return receivedFacts{}, err
	}
	// The key of a relayed replica names its first source, whose transactions the relay's do not match.
	mayBeRelayed := strings.LastIndex(got.Share, "@") > 0
	if provenance.Sequence == 0 && !mayBeRelayed {
		provenance.Sequence = got.CTransID
		provenance.Inexact = true
	}
	facts := receivedFacts{provenance: provenance, encoded: got.Provenance}
	note, err := p.disk.ReadNote(replica, got, damageNote)
	if err != nil {
		return facts, err
	}
	if note != nil {
		facts.isMarked = true
		if err := json.Unmarshal(note, &facts.mark); err != nil {
			return facts, fmt.Errorf("read the damage mark of %s: %w", got.Dir, err)
		}
	}
	if got.Problem == "" {
		p.cache.rememberReceived(got.UUID, facts)
	}
	return facts, nil
}

func (c *cache) cachedReceived(snapshot btrfs.UUID) (receivedFacts, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	facts, cached := c.received[snapshot]
	return facts, cached
}

func (c *cache) rememberReceived(snapshot btrfs.UUID, facts receivedFacts) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received[snapshot] = facts
}

func (c *cache) forgetReceived(snapshot btrfs.UUID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.received, snapshot)
}

// inheritedDamage returns the damage of a snapshot that has not been examined. It shares extents with its
// parent, which is zero after a full run.
func inheritedDamage(parent, child model.Snapshot) model.Damage {
	inherited := model.Damage{OnSource: parent.Damage.OnSource && parent.Share == child.Share}
	if parent.Damage.Condition() != model.Intact {
		inherited.Suspected = true
		inherited.Files = parent.Damage.Files
		inherited.More = parent.Damage.More
	}
	return inherited
}

// OwnMark returns the mark that is stored with a received snapshot. One that cannot be read makes the
// snapshot suspect.
func (p *Pool) OwnMark(replica receive.Replica, got receive.Received) model.Damage {
	facts, err := p.receivedFacts(replica, got)
	if err != nil {
		return model.Damage{Suspected: true}
	}
	return facts.mark
}

// Mark replaces the damage mark of a received snapshot. It shortens a list of files that does not fit.
func (p *Pool) Mark(replica receive.Replica, got receive.Received, damage model.Damage) error {
	note, err := encodeDamage(damage)
	if err != nil {
		return err
	}
	defer p.takeTurn()()
	defer p.cache.forgetReceived(got.UUID)
	return p.disk.WriteNote(replica, got, damageNote, note)
}

func encodeDamage(damage model.Damage) ([]byte, error) {
	for {
		note, err := json.Marshal(damage)
		if err != nil {
			return nil, fmt.Errorf("encode damage mark: %w", err)
		}
		if len(note) <= receive.MaxNote {
			return note, nil
		}
		damage.Files = damage.Files[:len(damage.Files)-1]
		damage.More = true
	}
}

// MarkInherited stores the damage that snapshots have only through their parents or the database, so
// that it outlives both.
func (p *Pool) MarkInherited(replica receive.Replica) error {
	entries, err := p.ReplicaEntries(replica)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Condition != model.Suspect && !e.Damage.OnSource {
			continue
		}
		facts, err := p.receivedFacts(replica, e.Received)
		if err != nil {
			return err
		}
		if facts.isMarked {
			continue
		}
		if err := p.Mark(replica, e.Received, e.Damage); err != nil {
			return err
		}
	}
	return nil
}

// Unreadable is a file that a command could not read from a replica in a local pool.
type Unreadable struct {
	Pool    *pools.Pool
	Replica receive.Replica
	Origin  btrfs.UUID // of the snapshot
	Path    string
}

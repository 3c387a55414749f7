package catalog

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
)

// guardRecordName identifies a replica only by what its target controls: the source's key and the replica's name.
func guardRecordName(replica receive.Replica) string {
	sum := sha256.Sum256([]byte(replica.Source + "/" + replica.Share))
	return guardPrefix + hex.EncodeToString(sum[:16])
}

// Answers is what the owner has said about the mass changes of one replica.
type Answers struct {
	Guard        model.GuardSetting
	Routine      model.Routine
	Acknowledged model.Point // see NoteAcknowledged
}

func (r record) answers() Answers { return Answers{r.Guard, r.Routine, r.Acknowledged} }

// Answers returns those of a replica.
func (p *Pool) Answers(replica receive.Replica) (Answers, error) {
	stored, err := p.records()
	return stored[guardRecordName(replica)].answers(), err
}

// SetRoutine durably replaces the routine of a replica.
func (p *Pool) SetRoutine(replica receive.Replica, routine model.Routine) error {
	if err := p.changeRecord(guardRecordName(replica), true, func(r *record) { r.Routine = routine }); err != nil {
		return fmt.Errorf("store the routine of %s: %w", replica.Share, err)
	}
	return nil
}

// PassGuard copies the guard setting and the routine of a replica that is about to pass to the successor of its source.
func (p *Pool) PassGuard(replica receive.Replica, successor string) error {
	given, err := p.Answers(replica)
	if err != nil || (given.Guard == model.GuardSetting{} && given.Routine == 0) {
		return err
	}
	replica.Source = successor
	return p.changeRecord(guardRecordName(replica), true, func(r *record) {
		r.Guard = given.Guard
		r.Routine = given.Routine
	})
}

// NoteAcknowledged records, for the source of a replica, that the owner has accepted its mass changes up to a snapshot.
func (p *Pool) NoteAcknowledged(replica receive.Replica, upTo model.Point) error {
	return p.changeRecord(guardRecordName(replica), true, func(r *record) { r.Acknowledged = upTo })
}

// SetGuard durably replaces the guard setting of a replica.
func (p *Pool) SetGuard(replica receive.Replica, setting model.GuardSetting) error {
	if err := p.changeRecord(guardRecordName(replica), true, func(r *record) { r.Guard = setting }); err != nil {
		return fmt.Errorf("store the guard setting of %s: %w", replica.Share, err)
	}
	return nil
}

package catalog

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/model"
)

// guardRecordName identifies a replica only by what its target controls: the source's key and the replica's name.
func guardRecordName(replica receive.Replica) string {
	sum := sha256.Sum256([]byte(replica.Source + "/" + replica.Share))
	return guardPrefix + hex.EncodeToString(sum[:16])
}

// GuardSetting returns what the owner has said about the guard of one replica, and the value of NoteAcknowledged.
func (p *Pool) GuardSetting(replica receive.Replica) (model.GuardSetting, model.Point, error) {
	stored, err := p.records()
	r := stored[guardRecordName(replica)]
	return r.Guard, r.Acknowledged, err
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

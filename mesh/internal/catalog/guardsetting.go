package catalog

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/model"
)

// guardRecordName identifies a replica only by what its target controls: the source's key and the replica's name.
func guardRecordName(replica receive.Replica) string {
	sum := sha256.Sum256([]byte(replica.Source + "/" + replica.Share))
	return guardPrefix + hex.EncodeToString(sum[:16])
}

// GuardSetting returns what the owner has said about the guard of one replica.
func (p *Pool) GuardSetting(replica receive.Replica) (model.GuardSetting, error) {
	stored, err := p.records()
	if err != nil {
		return model.GuardSetting{}, err
	}
	return stored[guardRecordName(replica)].Guard, nil
}

// SetGuard durably replaces the guard setting of a replica.
func (p *Pool) SetGuard(replica receive.Replica, setting model.GuardSetting) error {
	if err := p.changeRecord(guardRecordName(replica), true, func(r *record) { r.Guard = setting }); err != nil {
		return fmt.Errorf("store the guard setting of %s: %w", replica.Share, err)
	}
	return nil
}

package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/fxamacker/cbor/v2"

	"btrmesh/btrfs"
	"btrmesh/certs"
)

// Releases 999400e and 07e4518 both wrote schema 1, with different layouts. One store can
// contain entries from both, so the migration decides entry by entry.

// Numbers that only 999400e wrote.
const (
	kindInviteV1   = 0x07
	kindDecisionV1 = 0x0a

	snapshottedV1 RunState = 2
	offeredV1     RunState = 3

	verdictKeepV1 = 1
)

type runV1 struct {
	Run
	Field30 cbor.RawMessage `cbor:"30,keyasint"` // WireBytes in 999400e, AsOf in 07e4518
}

type applianceV1 struct {
	applianceV2
	Twin twinV1 `cbor:"7,keyasint"`
}

type twinV1 struct {
	Instance  [16]byte  `cbor:"1,keyasint"`
	Addresses []string  `cbor:"2,keyasint"`
	Heard     time.Time `cbor:"3,keyasint"`
	Settled   bool      `cbor:"4,keyasint"`
}

type inviteV1 struct {
	Number     uint64         `cbor:"1,keyasint"`
	ID         [5]byte        `cbor:"2,keyasint"`
	Key        certs.ProofKey `cbor:"3,keyasint"`
	Created    time.Time      `cbor:"4,keyasint"`
	Expires    time.Time      `cbor:"5,keyasint"`
	TriesLeft  uint8          `cbor:"7,keyasint"`
	UsedBy     certs.ID       `cbor:"8,keyasint"`
	UsedAt     time.Time      `cbor:"9,keyasint"`
	UsedFrom   string         `cbor:"10,keyasint"`
	Pool       btrfs.UUID     `cbor:"11,keyasint"`
	PoolName   string         `cbor:"12,keyasint"`
	QuotaBytes uint64         `cbor:"13,keyasint"`
	Admission  []byte         `cbor:"14,keyasint"`
}

// decisionV1 is the result of "appliance keep".
type decisionV1 struct {
	Subject certs.ID  `cbor:"1,keyasint"`
	Verdict uint8     `cbor:"2,keyasint"`
	At      time.Time `cbor:"3,keyasint"`
}

// migrateSchema1 converts schema 1 to schema 2. It writes to a batch, because a long history does not fit into one transaction.
func migrateSchema1(s *Store) error {
	batch := s.db.NewWriteBatch()
	defer batch.Cancel()
	if err := s.View(func(tx *Tx) error { return convertSchema1(s, tx, batch) }); err != nil {
		return err
	}
	return batch.Flush()
}

func convertSchema1(s *Store, tx *Tx, batch *badger.WriteBatch) error {
	m := &schema1Migrator{tx: tx, batch: batch}
	for _, step := range []struct {
		kind    byte
		convert func(key []byte) error
	}{
		{kindAppliance, m.convertAppliance},
		{kindRun, m.convertRun},
		{kindInviteV1, m.convertInvite},
		{kindDecisionV1, m.convertDecision},
	} {
		for _, key := range tx.keys([]byte{step.kind}) {
			err := step.convert(key)
			if errors.As(err, new(*CorruptError)) {
				s.log.Error("state entry not migrated", "key", keyName(key), "err", err)
			} else if err != nil {
				return fmt.Errorf("convert %s: %w", keyName(key), err)
			}
		}
	}
	return nil
}

type schema1Migrator struct {
	tx      *Tx
	batch   *badger.WriteBatch
	invites []Invite // converted so far; tx does not see them
}

// put encodes a stored type and adds it to the batch.
func (m *schema1Migrator) put(key []byte, v any) error {
	value, err := m.tx.encode(v)
	if err != nil {
		return err
	}
	return m.batch.Set(key, value)
}

// move writes v under newKey and then deletes oldKey.
func (m *schema1Migrator) move(oldKey, newKey []byte, v any) error {
	if err := m.put(newKey, v); err != nil {
		return err
	}
	return m.batch.Delete(oldKey)
}

// convertAppliance preserves the warning that another machine uses this appliance's key.
func (m *schema1Migrator) convertAppliance(key []byte) error {
	old, _, err := get[applianceV1](m.tx, key)
	if err != nil || old.Twin.Heard.IsZero() {
		return err
	}
	old.Duplicate = Duplicate{Instance: old.Twin.Instance, Heard: old.Twin.Heard, Settled: old.Twin.Settled}
	if len(old.Twin.Addresses) > 0 {
		old.Duplicate.Address = old.Twin.Addresses[0]
	}
	return m.put(key, old.applianceV2)
}

func (m *schema1Migrator) convertRun(key []byte) error {
	old, _, err := get[runV1](m.tx, key)
	if err != nil {
		return err
	}
	run := old.Run
	if run.State == snapshottedV1 || run.State == offeredV1 {
		run.State = Sending // still open, and settled like any other interrupted run
	}
	if old.Field30 != nil {
		if run.WireBytes, run.AsOf, err = old.splitField30(); err != nil {
			return &CorruptError{Key: keyName(key), Err: fmt.Errorf("field 30: %w", err)}
		}
	}
	return m.put(key, run)
}

// splitField30 returns either the byte count or the time that field 30 holds.
//
// An integer is a byte count and text is a time, with one exception. When 07e4518 closed a run
// that 999400e had left open, it read the count as Unix seconds and wrote it back as text.
func (r runV1) splitField30() (wireBytes int64, asOf time.Time, err error) {
	if cbor.Unmarshal(r.Field30, &wireBytes) == nil {
		return wireBytes, time.Time{}, nil
	}
	if err := cbor.Unmarshal(r.Field30, &asOf); err != nil {
		return 0, time.Time{}, err
	}
	const year = 365 * 24 * time.Hour
	isClockReading := asOf.Nanosecond() != 0
	isSnapshotTime := strings.HasPrefix(r.Snapshot, asOf.Format("20060102T150405"))
	isNearRun := asOf.Sub(r.Started).Abs() < year
	if isClockReading || isSnapshotTime || isNearRun {
		return 0, asOf, nil
	}
	return asOf.Unix(), time.Time{}, nil
}

func (m *schema1Migrator) convertInvite(key []byte) error {
	old, _, err := get[inviteV1](m.tx, key)
	if err != nil {
		return err
	}
	stored, err := m.tx.Invites()
	if err != nil {
		return err
	}
	invite := Invite{
		ID: old.ID, Number: old.Number, Key: old.Key,
		Created: old.Created, Expires: old.Expires, TriesLeft: old.TriesLeft,
		Grant:  Grant{Pool: old.Pool, PoolName: old.PoolName, QuotaBytes: old.QuotaBytes},
		UsedBy: old.UsedBy, UsedAt: old.UsedAt, UsedFrom: old.UsedFrom, Admission: old.Admission,
	}
	// 07e4518 numbered its invites from 1 again, and an invite is revoked by its number.
	others := slices.Concat(stored, m.invites)
	conflicts := func(other Invite) bool { return other.Number == invite.Number && other.ID != invite.ID }
	for slices.ContainsFunc(others, conflicts) {
		invite.Number++
	}
	m.invites = append(m.invites, invite)
	return m.move(key, keyOf(kindInvite, invite.ID[:]), invite)
}

func (m *schema1Migrator) convertDecision(key []byte) error {
	old, _, err := get[decisionV1](m.tx, key)
	if err != nil {
		return err
	}
	if old.Verdict != verdictKeepV1 { // no command wrote another verdict
		return &CorruptError{Key: keyName(key), Err: fmt.Errorf("unknown verdict %d", old.Verdict)}
	}
	superseded, err := m.isSuperseded(old)
	if err != nil {
		return err
	}
	if superseded {
		return m.batch.Delete(key)
	}
	return m.move(key, keyOf(kindRuling, old.Subject[:]), Ruling{About: old.Subject, Ruling: certs.Kept, At: old.At})
}

// isSuperseded reports whether the operator removed the kept appliance later. 07e4518 left the
// decision in the store when that happened, and converting it would readmit the appliance.
func (m *schema1Migrator) isSuperseded(d decisionV1) (bool, error) {
	rulings, err := m.tx.Rulings()
	if err != nil {
		return false, err
	}
	for _, ruling := range rulings {
		if ruling.Ruling != certs.Approved || ruling.At.Before(d.At) {
			continue
		}
		key := keyOf(kindRecord, ruling.About[:])
		stored, found, err := get[Record](m.tx, key)
		if err != nil {
			return false, err
		}
		if !found {
			continue
		}
		record, err := certs.ParseRecord(stored.Raw)
		if err != nil {
			return false, &CorruptError{Key: keyName(key), Err: err}
		}
		if revocation, ok := record.Revoke(); ok && revocation.Subject == d.Subject {
			return true, nil
		}
	}
	return false, nil
}

package state

import (
	"fmt"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
)

// Appliance is the single record in which a node describes itself.
type Appliance struct {
	ID         certs.ID  `cbor:"1,keyasint,omitzero"` // owner of the store; callers reject a mismatch
	Name       string    `cbor:"2,keyasint,omitzero"`
	ServiceOff bool      `cbor:"5,keyasint,omitzero"` // replication is turned off
	Created    time.Time `cbor:"6,keyasint,omitzero"`
	Given      string    `cbor:"8,keyasint,omitzero"` // name given at the last start; a rename changes only Name
	Duplicate  Duplicate `cbor:"9,keyasint,omitzero"`
	Page       Page      `cbor:"10,keyasint,omitzero"`
	Dismissed  []Alert   `cbor:"20,keyasint,omitzero"` // notices that the operator has hidden
	Site       string    `cbor:"21,keyasint,omitzero"` // names its location; policies spread copies over sites
	Snoozes    []Snooze  `cbor:"25,keyasint,omitzero"` // may include ended ones

	ClockSeen        time.Time `cbor:"30,keyasint,omitzero"` // the last stored reading of the wall clock
	ClockSteadySince time.Time `cbor:"31,keyasint,omitzero"` // the first reading after its last jump

	ClockStepsBack []model.StepBack `cbor:"46,keyasint,omitzero"`
	ClockGap       ClockGap         `cbor:"80,keyasint,omitzero"` // the last one, unless the clock has jumped otherwise since

	RestoreTest RestoreTest `cbor:"32,keyasint,omitzero"` // the last one that succeeded, unless one has failed since
	AlertTests  []AlertTest `cbor:"33,keyasint,omitzero"` // the channels that passed the last test

	FailedRestoreTest RestoreTest `cbor:"34,keyasint,omitzero"` // zero once a later test has settled it

	Accepted []AcceptedAlarm `cbor:"40,keyasint,omitzero"` // may include ended ones

	FormerPlaces  []FormerPlace  `cbor:"41,keyasint,omitzero"` // may include those that are back
	RecoveryTests []RecoveryTest `cbor:"42,keyasint,omitzero"` // one for each place

	KeyPlaces []KeyPlace `cbor:"45,keyasint,omitzero"`

	// ForgottenPools names configured pools that do not count as missing while no task or grant uses them.
	ForgottenPools []string `cbor:"53,keyasint,omitzero"`

	AlertReports []AlertReport `cbor:"60,keyasint,omitzero"`

	FailedHooks []FailedHook `cbor:"77,keyasint,omitzero"` // one for each share

	Owner Owner `cbor:"78,keyasint,omitzero"`
	// Predecessor is the lost appliance whose place this one was invited to take, by the word of its inviter.
	Predecessor certs.ID `cbor:"79,keyasint,omitzero"`
}

// FailedHookVersion is the format of the FailedHook values that this release writes.
const FailedHookVersion = 1

// FailedHook records that the last after-snapshot hook of a share has failed.
type FailedHook struct {
	Version uint32    `cbor:"1,keyasint,omitzero"`
	Pool    string    `cbor:"2,keyasint,omitzero"`
	Share   string    `cbor:"3,keyasint,omitzero"`
	Hook    string    `cbor:"4,keyasint,omitzero"` // its path
	Reason  string    `cbor:"5,keyasint,omitzero"`
	Output  string    `cbor:"6,keyasint,omitzero"` // its last line
	Command string    `cbor:"7,keyasint,omitzero"` // diagnoses or fixes the failure
	At      time.Time `cbor:"8,keyasint,omitzero"`
}

// IsOf reports whether f concerns the share of t.
func (f FailedHook) IsOf(t Task) bool { return f.Pool == t.PoolName && f.Share == t.Share }

// FormerPlace is a place to which a lost appliance sent the shares that this one has recovered.
type FormerPlace struct {
	Holder certs.ID `cbor:"1,keyasint,omitzero"` // this appliance, for a vault or a disk of the lost one
	Pool   string   `cbor:"2,keyasint,omitzero"`
	Lost   certs.ID `cbor:"3,keyasint,omitzero"`
	Task   string   `cbor:"4,keyasint,omitzero"` // one that sent there; it hints at a holder whose name is unknown
	Policy string   `cbor:"5,keyasint,omitzero"` // set if all tasks that sent there belonged to it
}

// RecoveryTest records the rehearsals of a recovery from one place.
type RecoveryTest struct {
	Holder   certs.ID  `cbor:"1,keyasint,omitzero"`
	Pool     string    `cbor:"2,keyasint,omitzero"`
	PassedAt time.Time `cbor:"3,keyasint,omitzero"` // zero: never
	FailedAt time.Time `cbor:"4,keyasint,omitzero"` // zero unless the last one failed
}

// AcceptedAlarm is another appliance's mass-change alarm that the owner has acknowledged on the source.
type AcceptedAlarm struct {
	Holder   certs.ID   `cbor:"1,keyasint,omitzero"`
	Pool     btrfs.UUID `cbor:"2,keyasint,omitzero"`
	Key      string     `cbor:"3,keyasint,omitzero"` // of the replica
	Snapshot string     `cbor:"4,keyasint,omitzero"`
	Until    int64      `cbor:"5,keyasint,omitzero"` // end of its pin in Unix seconds; tells alarms on one snapshot apart
}

// RestoreTest records a file that was restored from a copy and compared with its original. Paths are escaped.
type RestoreTest struct {
	At        time.Time `cbor:"1,keyasint,omitzero"`
	Path      string    `cbor:"2,keyasint,omitzero"` // POOL:SHARE/PATH
	To        string    `cbor:"3,keyasint,omitzero"`
	Location  string    `cbor:"4,keyasint,omitzero"` // APPLIANCE:POOL
	SizeBytes int64     `cbor:"5,keyasint,omitzero"`
	Taken     time.Time `cbor:"6,keyasint,omitzero"` // of the snapshot
}

// AlertTest records that a channel accepted a test message.
type AlertTest struct {
	Channel string    `cbor:"1,keyasint,omitzero"`
	At      time.Time `cbor:"2,keyasint,omitzero"`
	Digest  []byte    `cbor:"3,keyasint,omitzero"` // of the channel's settings, salted with At
}

// AlertReport records that a channel gets reports, and which it has got. A period is named by the date of its first day.
type AlertReport struct {
	Channel string   `cbor:"1,keyasint,omitzero"`
	Period  string   `cbor:"2,keyasint,omitzero"` // "daily" or "weekly"
	Sent    []string `cbor:"3,keyasint,omitzero"` // the latest periods that need no further report
	Partial string   `cbor:"4,keyasint,omitzero"` // the period whose report only Reached have accepted
	Reached []string `cbor:"5,keyasint,omitzero"` // recipients of a mail channel
}

// Alert identifies a warning or notice.
type Alert struct {
	Code    string `cbor:"1,keyasint,omitzero"`
	Subject string `cbor:"2,keyasint,omitzero"`
	Text    string `cbor:"3,keyasint,omitzero"`
}

// Snooze silences the alerts about an appliance or a share, or all alerts if it names neither.
type Snooze struct {
	Appliance certs.ID  `cbor:"1,keyasint,omitzero"`
	Share     string    `cbor:"2,keyasint,omitzero"`
	Until     time.Time `cbor:"3,keyasint,omitzero"`
}

// HasSameSubject reports whether s and other silence the same alerts.
func (s Snooze) HasSameSubject(other Snooze) bool {
	return s.Appliance == other.Appliance && s.Share == other.Share
}

// Page holds the web UI settings.
type Page struct {
	Listen   string   `cbor:"1,keyasint,omitzero"`  // HOST:PORT or "off"; empty for the default
	Password Password `cbor:"2,keyasint,omitzero"`  // zero if not set
	Hosts    []string `cbor:"12,keyasint,omitzero"` // further HOST or HOST:PORT values that browsers may use, in lower case
	// AnswersAll means that the owner chose Listen, so that clients on other networks may connect too.
	AnswersAll bool `cbor:"13,keyasint,omitzero"`

	SetupStarted bool     `cbor:"10,keyasint,omitzero"` // the guided set-up was begun and not finished
	SetupSkipped []string `cbor:"11,keyasint,omitzero"` // names of its steps
}

// Password is a salted password hash.
type Password struct {
	Salt []byte `cbor:"1,keyasint,omitzero"`
	Hash []byte `cbor:"2,keyasint,omitzero"`
}

// Duplicate describes another machine that uses this appliance's key, as after cloning a disk. The
// zero value means that none was detected.
type Duplicate struct {
	Instance [16]byte  `cbor:"1,keyasint,omitzero"` // identifies its daemon process
	Address  string    `cbor:"2,keyasint,omitzero"`
	Heard    time.Time `cbor:"3,keyasint,omitzero"`
	Settled  bool      `cbor:"4,keyasint,omitzero"` // the operator confirmed that the local machine is the original, not the clone
}

// Open reports whether the operator still has to choose the original machine.
func (d Duplicate) Open() bool { return !d.Heard.IsZero() && !d.Settled }

// Appliance returns the appliance record. Its ID is zero before the first PutAppliance.
func (tx *Tx) Appliance() (Appliance, error) {
	a, _, err := get[Appliance](tx, keyOf(kindAppliance))
	return a, err
}

// ChangeAppliance applies change to the appliance record and stores the result.
func (tx *Tx) ChangeAppliance(change func(*Appliance)) error {
	a, err := tx.Appliance()
	if err != nil {
		return err
	}
	change(&a)
	return tx.PutAppliance(a)
}

// PutAppliance replaces the record. It fails without an ID.
func (tx *Tx) PutAppliance(a Appliance) error {
	if a.ID.IsZero() {
		return fmt.Errorf("put appliance: no ID")
	}
	return tx.put(a, kindAppliance)
}

// ServiceOn reports whether the replication service is switched on.
func (s *Store) ServiceOn() (bool, error) {
	me, err := Read(s, (*Tx).Appliance)
	if err != nil {
		return false, err
	}
	return !me.ServiceOff, nil
}

// ClockGap is a period of several days that only the wall clock measured, because the machine was off or the clock jumped.
type ClockGap struct {
	End    time.Time     `cbor:"1,keyasint,omitzero"`
	Length time.Duration `cbor:"2,keyasint,omitzero"`
}

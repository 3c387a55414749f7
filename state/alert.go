package state

import (
	"crypto/sha256"
	"time"
)

// AlertDelivery records which channels have received the alert about one problem. Code and Subject
// identify it.
//
// It is stored under the appliance's kind, and shares no field number with Appliance.
type AlertDelivery struct {
	Code     string    `cbor:"101,keyasint,omitzero"`
	Subject  string    `cbor:"102,keyasint,omitzero"`
	Level    string    `cbor:"103,keyasint,omitzero"`
	Text     string    `cbor:"104,keyasint,omitzero"`
	Hints    []string  `cbor:"105,keyasint,omitzero"`
	Raised   time.Time `cbor:"106,keyasint,omitzero"`
	Resolved time.Time `cbor:"107,keyasint,omitzero"` // zero while the problem lasts
	Pending  []string  `cbor:"108,keyasint,omitzero"` // channels that have not received the alert
	Told     []string  `cbor:"109,keyasint,omitzero"` // channels that have received the alert, but not its resolution

	Version      uint32   `cbor:"110,keyasint,omitzero"` // 0: it is about one warning, and lacks the fields below
	SentCode     string   `cbor:"111,keyasint,omitzero"` // if not empty, messages carry it and SentSubject
	SentSubject  string   `cbor:"112,keyasint,omitzero"`
	Urgent       bool     `cbor:"113,keyasint,omitzero"`
	Shares       []string `cbor:"114,keyasint,omitzero"` // that the message lists
	ShareDigests []byte   `cbor:"115,keyasint,omitzero"` // of each share that needs no further alert, 4 bytes of its SHA-256
	Snoozed      bool     `cbor:"116,keyasint,omitzero"` // it is sent again when its snooze ends
	EventDigests []byte   `cbor:"293,keyasint,omitzero"` // like ShareDigests, of the keys of events
}

// AlertDeliveryVersion is the format of the AlertDelivery values that this release writes.
const AlertDeliveryVersion = 1

// AllChannels in AlertDelivery.Told stands for every channel that is configured when the delivery is next used.
const AllChannels = "*"

// alertPart follows kindAppliance in the key of an AlertDelivery.
const alertPart = 0x01

func alertPrefix() []byte { return []byte{kindAppliance, alertPart} }

// alertID returns the rest of the key. It is a hash, because a subject can be longer than a key.
func alertID(code, subject string) []byte {
	sum := sha256.Sum256([]byte(code + "\x00" + subject))
	return append([]byte{alertPart}, sum[:]...)
}

// AlertDeliveries returns all deliveries in no particular order. See [Tx] for corrupt entries.
func (tx *Tx) AlertDeliveries() ([]AlertDelivery, error) {
	return list[AlertDelivery](tx, alertPrefix())
}

// PutAlertDelivery adds or replaces a delivery.
func (tx *Tx) PutAlertDelivery(d AlertDelivery) error {
	return tx.put(d, kindAppliance, alertID(d.Code, d.Subject))
}

// DeleteAlertDelivery deletes a delivery if it exists.
func (tx *Tx) DeleteAlertDelivery(code, subject string) error {
	return tx.drop(keyOf(kindAppliance, alertID(code, subject)))
}

// DeleteCorruptAlertDeliveries deletes the deliveries that do not decode.
func (tx *Tx) DeleteCorruptAlertDeliveries() error {
	for _, key := range tx.keys(alertPrefix()) {
		value, err := tx.value(key)
		if err != nil {
			return err
		}
		if tx.check(key, value) == nil {
			continue
		}
		if err := tx.drop(key); err != nil {
			return err
		}
	}
	return nil
}

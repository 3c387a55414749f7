package certs

import (
	"crypto/ed25519"
	"fmt"
	"slices"
)

// OwnerVersion is the format of an Ownership, which includes the derivation of its keys.
const OwnerVersion = 1

// Limits of an Ownership.
const (
	maxOwnerKeys    = 32 // an appliance that misses more changes of the passphrase must be claimed again
	maxEndorsements = 256
)

// Ownership is the public record of an owner, which appliances store and pass on. It grants nothing to its holder.
// The zero value means no owner. Methods return changed copies.
type Ownership struct {
	Version      uint32           `cbor:"1,keyasint,omitzero"`
	Keys         []PublicOwnerKey `cbor:"2,keyasint,omitzero"` // oldest first; the last is the current one
	Endorsements []Endorsement    `cbor:"3,keyasint,omitzero"` // by the current key
}

// PublicOwnerKey is the public part of one passphrase.
type PublicOwnerKey struct {
	Key       [ed25519.PublicKeySize]byte `cbor:"1,keyasint"`
	Salt      [16]byte                    `cbor:"2,keyasint"`
	Signature [ed25519.SignatureSize]byte `cbor:"3,keyasint,omitzero"` // by the key before it, if there is one
}

// Endorsement is the owner's statement that an appliance is theirs. Without it, any member could pose as one.
type Endorsement struct {
	Appliance ID                          `cbor:"1,keyasint"`
	Signature [ed25519.SignatureSize]byte `cbor:"2,keyasint"`
	Replaces  ID                          `cbor:"3,keyasint,omitzero"` // the lost appliance whose place it takes, if any
}

func (k PublicOwnerKey) message() []byte {
	return slices.Concat([]byte("btrmesh/owner/successor/v1\x00"), k.Key[:], k.Salt[:])
}

func (e Endorsement) message() []byte {
	message := slices.Concat([]byte("btrmesh/owner/appliance/v1\x00"), e.Appliance[:])
	if !e.Replaces.IsZero() {
		message = append(message, e.Replaces[:]...)
	}
	return message
}

func (k *OwnerKey) public() PublicOwnerKey {
	return PublicOwnerKey{Key: [ed25519.PublicKeySize]byte(k.identity.PublicKey()), Salt: k.salt}
}

// NewOwnership returns the record of a key that has no appliances yet.
func NewOwnership(key *OwnerKey) Ownership {
	return Ownership{Version: OwnerVersion, Keys: []PublicOwnerKey{key.public()}}
}

// Check validates a decoded record, but not its signatures.
func (o Ownership) Check() error {
	if o.Exists() && o.Version != OwnerVersion {
		return fmt.Errorf("owner's record of version %d", o.Version)
	}
	if len(o.Keys) > maxOwnerKeys || len(o.Endorsements) > maxEndorsements {
		return fmt.Errorf("owner's record with %d keys and %d appliances", len(o.Keys), len(o.Endorsements))
	}
	return nil
}

// Exists reports whether there is an owner.
func (o Ownership) Exists() bool { return len(o.Keys) > 0 }

func (o Ownership) current() PublicOwnerKey { return o.Keys[len(o.Keys)-1] }

// KeyID returns the ID of the current key. It is zero if there is no owner.
func (o Ownership) KeyID() ID {
	if !o.Exists() {
		return ID{}
	}
	key := o.current().Key
	return IDOf(key[:])
}

// Unlock returns the current key. The error is ErrNotOwner for any other passphrase.
func (o Ownership) Unlock(passphrase string) (*OwnerKey, error) {
	if !o.Exists() {
		return nil, ErrNotOwner
	}
	key, err := deriveOwnerKey(passphrase, o.current().Salt)
	if err != nil {
		return nil, err
	}
	if key.ID() != o.KeyID() {
		return nil, ErrNotOwner
	}
	return key, nil
}

// Endorses reports whether the owner has endorsed an appliance.
func (o Ownership) Endorses(appliance ID) bool {
	return slices.ContainsFunc(o.Endorsements, func(e Endorsement) bool { return e.Appliance == appliance })
}

// Endorse adds appliances. key must be the current one.
func (o Ownership) Endorse(key *OwnerKey, appliances ...ID) Ownership {
	for _, id := range appliances {
		o = o.EndorseSuccessor(key, id, ID{})
	}
	return o
}

// EndorseSuccessor is like Endorse, for an appliance that takes the place of another. predecessor may be zero.
func (o Ownership) EndorseSuccessor(key *OwnerKey, appliance, predecessor ID) Ownership {
	e := Endorsement{Appliance: appliance, Replaces: predecessor}
	e.Signature = [ed25519.SignatureSize]byte(key.identity.Sign(e.message()))
	return o.withEndorsements([]Endorsement{e})
}

// PredecessorOf returns the appliance that another was endorsed to replace, or the zero ID.
func (o Ownership) PredecessorOf(appliance ID) ID {
	if i := slices.IndexFunc(o.Endorsements, func(e Endorsement) bool { return e.Appliance == appliance }); i >= 0 {
		return o.Endorsements[i].Replaces
	}
	return ID{}
}

// withEndorsements adds those that the current key has signed.
func (o Ownership) withEndorsements(offered []Endorsement) Ownership {
	key := o.current().Key
	o.Endorsements = slices.Clone(o.Endorsements)
	for _, e := range offered {
		isNew := !o.Endorses(e.Appliance) && len(o.Endorsements) < maxEndorsements
		if isNew && ed25519.Verify(key[:], e.message(), e.Signature[:]) {
			o.Endorsements = append(o.Endorsements, e)
		}
	}
	return o
}

// Succeed returns the record in which next follows the current key. The endorsements of the former key end with it.
func (o Ownership) Succeed(current, next *OwnerKey) Ownership {
	successor := next.public()
	successor.Signature = [ed25519.SignatureSize]byte(current.identity.Sign(successor.message()))
	return o.withKey(successor)
}

func (o Ownership) withKey(successor PublicOwnerKey) Ownership {
	keys := append(slices.Clone(o.Keys), successor)
	return Ownership{Version: OwnerVersion, Keys: keys[max(len(keys)-maxOwnerKeys, 0):]}
}

// Includes reports whether the current key of other is the current or a former key of o.
func (o Ownership) Includes(other Ownership) bool { return o.indexOfCurrent(other) >= 0 }

func (o Ownership) indexOfCurrent(other Ownership) int {
	if !other.Exists() {
		return -1
	}
	return slices.IndexFunc(o.Keys, func(k PublicOwnerKey) bool { return k.Key == other.current().Key })
}

// Merge returns o with the later keys and the endorsements that another record proves. It never adopts another owner,
// so that record may come from anyone.
func (o Ownership) Merge(heard Ownership) Ownership {
	i := heard.indexOfCurrent(o)
	if i < 0 {
		return o
	}
	for _, successor := range heard.Keys[i+1:] {
		signer := o.current().Key
		if !ed25519.Verify(signer[:], successor.message(), successor.Signature[:]) {
			break
		}
		o = o.withKey(successor)
	}
	return o.withEndorsements(heard.Endorsements)
}

// WithoutEndorsements returns only the keys of o. Merge then adds the endorsements that are genuine.
func (o Ownership) WithoutEndorsements() Ownership {
	o.Endorsements = nil
	return o
}

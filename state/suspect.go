package state

import (
	"encoding/binary"
	"slices"

	"btrmesh/btrfs"
)

// Suspect is a file of a share that was unreadable. The snapshots of the share leave it out for as long as it still is.
type Suspect struct {
	Inode  uint64 `cbor:"1,keyasint,omitzero"`
	Offset int64  `cbor:"2,keyasint,omitzero"` // as in btrfs.Gap
}

// suspectsPerTransaction stays below Badger's limit on a transaction.
const suspectsPerTransaction = 2000

// Suspects returns those of a subvolume, in the order of their inodes.
func (tx *Tx) Suspects(share btrfs.UUID) ([]Suspect, error) {
	return list[Suspect](tx, keyOf(kindSuspect, share[:]))
}

// AddSuspects stores any number of suspects. After a failure, some of them may be stored.
func (s *Store) AddSuspects(share btrfs.UUID, suspects []Suspect) error {
	return s.changeSuspects(suspects, func(tx *Tx, one Suspect) error { return tx.put(one, kindSuspect, share[:], one.key()) })
}

// DropSuspects is the reverse of AddSuspects.
func (s *Store) DropSuspects(share btrfs.UUID, suspects []Suspect) error {
	return s.changeSuspects(suspects, func(tx *Tx, one Suspect) error { return tx.drop(keyOf(kindSuspect, share[:], one.key())) })
}

func (s Suspect) key() []byte { return binary.BigEndian.AppendUint64(nil, s.Inode) }

func (s *Store) changeSuspects(suspects []Suspect, change func(*Tx, Suspect) error) error {
	for batch := range slices.Chunk(suspects, suspectsPerTransaction) {
		err := s.Update(func(tx *Tx) error {
			for _, one := range batch {
				if err := change(tx, one); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

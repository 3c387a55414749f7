package state

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"btrmesh/certs"
)

// Key layouts, in sort order. The first byte is the kind; kind numbers are never reused. Integers
// are big-endian so that they sort. A task name followed by another part ends with a zero byte,
// which names cannot contain. IDs are 32 bytes and UUIDs 16.
//
//	00                                      schema number, uint32, without the value format below
//	01                                      Appliance
//	01 ‖ 01 ‖ hash                          AlertDelivery; SHA-256 of code ‖ 00 ‖ subject
//	01 ‖ 02 ‖ name                          AlertChannel
//	01 ‖ 08 ‖ pool                          SpaceHistory
//	01 ‖ 0c ‖ day                           Traffic; day is Unix time, uint64
//	01 ‖ 10                                 Web
//	01 ‖ 11                                 Gateways
//	01 ‖ 12 ‖ name                          Guest
//	01 ‖ 13 ‖ subvolume                     Share
//	01 ‖ 14                                 retired: the exceptions of schema 2
//	02 ‖ peer                               Peer
//	03 ‖ peer ‖ pool                        Grant; see also AllMembers
//	04 ‖ task                               Task
//	05 ‖ 01 ‖ task ‖ 00 ‖ number            Run, sent; number is uint64
//	05 ‖ 02 ‖ peer ‖ task ‖ 00 ‖ number     Run, received
//	06 ‖ source ‖ pool ‖ share              Replica
//	07                                      retired: an invite of schema 1
//	08 ‖ key of a Run without its 05        empty value: that run is not final
//	09 ‖ hash                               Record
//	0a                                      retired: a decision of schema 1
//	0b ‖ hash or ID                         Ruling
//	0c ‖ ID                                 Invite
//	0d                                      change counter of mirrored data, raw uint64
//	0e                                      the appliance's key file, raw; only in backups
//	0f                                      number of the next step of an unfinished migration, uint32
//	10 ‖ appliance ‖ part                   a part of a Report; part is uint32 and not 0
//	11 ‖ name                               Policy
//	12 ‖ appliance ‖ pool                   Place
//	13 ‖ name                               Policy that has ended; see KeepExclusions
//	14 ‖ appliance ‖ pool                   Place that was removed; see FormerSettings
//	15 ‖ subvolume ‖ inode                  Suspect; inode is uint64
const (
	kindSchema      = 0x00
	kindAppliance   = 0x01
	kindPeer        = 0x02
	kindGrant       = 0x03
	kindTask        = 0x04
	kindRun         = 0x05
	kindReplica     = 0x06
	kindOpenRun     = 0x08
	kindRecord      = 0x09
	kindRuling      = 0x0b
	kindInvite      = 0x0c
	kindChanges     = 0x0d
	kindIdentity    = 0x0e
	kindMigration   = 0x0f
	kindReport      = 0x10
	kindPolicy      = 0x11
	kindPlace       = 0x12
	kindExclusions  = 0x13
	kindFormerPlace = 0x14
	kindSuspect     = 0x15
)

const (
	maxTaskName  = 63   // bytes; see CheckTask
	maxShareName = 4095 // PATH_MAX less the final zero
	numberSize   = 8
)

func keyOf(kind byte, parts ...[]byte) []byte {
	return append([]byte{kind}, slices.Concat(parts...)...)
}

// runGroup returns the key prefix of a task's runs. It uses peer only on the receiving side.
func runGroup(side Side, peer certs.ID, task string) []byte {
	k := []byte{kindRun, byte(side)}
	if side == Receive {
		k = append(k, peer[:]...)
	}
	return append(append(k, task...), 0)
}

func runKey(side Side, peer certs.ID, task string, number uint64) []byte {
	return binary.BigEndian.AppendUint64(runGroup(side, peer, task), number)
}

// CheckTask returns an error unless name has 1 to 63 characters from [A-Za-z0-9_.-]. This also
// keeps 0x00 and 0xff, which delimit key ranges, out of names.
func CheckTask(name string) error {
	if name == "" || len(name) > maxTaskName {
		return fmt.Errorf("task name has %d bytes, must have 1 to %d", len(name), maxTaskName)
	}
	for _, c := range name {
		if !strings.ContainsRune("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-", c) {
			return fmt.Errorf("task name %q: %q is not one of A-Z a-z 0-9 _ . -", name, c)
		}
	}
	return nil
}

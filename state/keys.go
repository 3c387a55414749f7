package state

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"btrmesh/certs"
)

// The keys, in the order they have in the store. The first byte is the kind;
// numbers are big-endian, so that they sort; a task name ends with a zero byte
// where more follows, since it cannot contain one; IDs are 32 bytes, UUIDs 16.
// A number once given is never used for anything else.
//
//	00                                      schema number, uint32, without the value format below
//	01                                      Appliance
//	02 ‖ peer                               Peer
//	03 ‖ peer ‖ pool                        Grant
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
//	0d                                      how often what is mirrored changed, uint64, as it is
//	0e                                      the appliance's key, as it is: in backups alone
//	0f                                      source schema of an unfinished migration, uint32
//	10 ‖ appliance ‖ part                   a part of a Report; part is uint32, from 1
const (
	kindSchema    = 0x00
	kindAppliance = 0x01
	kindPeer      = 0x02
	kindGrant     = 0x03
	kindTask      = 0x04
	kindRun       = 0x05
	kindReplica   = 0x06
	kindOpenRun   = 0x08
	kindRecord    = 0x09
	kindRuling    = 0x0b
	kindInvite    = 0x0c
	kindChanges   = 0x0d
	kindIdentity  = 0x0e
	kindMigration = 0x0f
	kindReport    = 0x10
)

const (
	maxTaskName  = 63   // CLI.md: [A-Za-z0-9_.-]+
	maxShareName = 4095 // PATH_MAX less the final zero
	numberSize   = 8
)

func keyOf(kind byte, parts ...[]byte) []byte {
	return append([]byte{kind}, slices.Concat(parts...)...)
}

// runGroup is the prefix of all runs of one task; peer is looked at on the
// receiving side only.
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

// CheckTask refuses a task name that is not 1 to 63 of A-Z a-z 0-9 _ . - which
// also keeps the zero byte out of keys, and bytes that sort after all others.
func CheckTask(name string) error {
	if name == "" || len(name) > maxTaskName {
		return fmt.Errorf("task name of %d bytes, 1 to %d are possible", len(name), maxTaskName)
	}
	for _, c := range name {
		if !strings.ContainsRune("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-", c) {
			return fmt.Errorf("task name %q: %q is none of A-Z a-z 0-9 _ . -", name, c)
		}
	}
	return nil
}

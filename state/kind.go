package state

import (
	"errors"
	"fmt"
)

// formats says of each kind of key what it is called, and what its values are read into;
// nil: they are not in the value format.
//
// What is mirrored is what no disk and no other appliance knows. Runs are history,
// replicas are found on the pools, and a used invite must not come back.
var formats = map[byte]struct {
	name     string
	value    func() any
	mirrored bool
}{
	kindSchema:    {"schema", nil, false},
	kindAppliance: {"appliance", func() any { return &Appliance{} }, true},
	kindPeer:      {"peer", func() any { return &Peer{} }, true},
	kindGrant:     {"grant", func() any { return &Grant{} }, true},
	kindTask:      {"task", func() any { return &Task{} }, true},
	kindRun:       {"run", func() any { return &Run{} }, false},
	kindReplica:   {"replica", func() any { return &Replica{} }, false},
	kindOpenRun:   {"open run", nil, false},
	kindRecord:    {"record", func() any { return &Record{} }, true},
	kindRuling:    {"ruling", func() any { return &Ruling{} }, true},
	kindInvite:    {"invite", func() any { return &Invite{} }, false},
	kindChanges:   {"changes", nil, true},
	kindIdentity:  {"key", nil, false},
	kindReport:    {"report", func() any { return &Report{} }, false},
	kindMigration: {"migration", nil, false},
}

// keyName writes a key for a person: its kind, then the rest in hex.
func keyName(key []byte) string {
	if len(key) == 0 || formats[key[0]].name == "" {
		return fmt.Sprintf("key %x", key)
	}
	return fmt.Sprintf("%s %x", formats[key[0]].name, key[1:])
}

// check reports whether a value can be read as what its key says it is.
func (c codec) check(key, value []byte) error {
	if len(key) == 0 {
		return errors.New("no key")
	}
	format, known := formats[key[0]]
	if !known {
		return fmt.Errorf("unknown kind %d", key[0])
	}
	if format.value == nil {
		return nil
	}
	return c.decode(value, format.value())
}

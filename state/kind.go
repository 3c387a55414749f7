package state

import (
	"bytes"
	"errors"
	"fmt"
)

// format describes the values under a key. The value function allocates the type to decode into; it is
// nil for raw bytes.
type format struct {
	name     string
	value    func() any
	mirrored bool
}

// formats describes each kind of key.
//
// A kind is mirrored if it cannot be recovered from the pools or from peers. Runs are only history,
// replicas are rediscovered on the pools, and a restore must not revive a used invite.
var formats = map[byte]format{
	kindSchema:      {"schema", nil, false},
	kindAppliance:   {"appliance", func() any { return &Appliance{} }, true},
	kindPeer:        {"peer", func() any { return &Peer{} }, true},
	kindGrant:       {"grant", func() any { return &Grant{} }, true},
	kindTask:        {"task", func() any { return &Task{} }, true},
	kindRun:         {"run", func() any { return &Run{} }, false},
	kindReplica:     {"replica", func() any { return &Replica{} }, false},
	kindOpenRun:     {"open run", nil, false},
	kindRecord:      {"record", func() any { return &Record{} }, true},
	kindRuling:      {"ruling", func() any { return &Ruling{} }, true},
	kindInvite:      {"invite", func() any { return &Invite{} }, false},
	kindChanges:     {"changes", nil, true},
	kindIdentity:    {"key", nil, false},
	kindReport:      {"report", func() any { return &reportPart{} }, false},
	kindPolicy:      {"policy", func() any { return &Policy{} }, true},
	kindPlace:       {"place", func() any { return &Place{} }, true},
	kindExclusions:  {"exclusions", func() any { return &Policy{} }, true},
	kindFormerPlace: {"former place", func() any { return &Place{} }, true},
	kindSuspect:     {"suspect", func() any { return &Suspect{} }, false},
	kindMigration:   {"migration", nil, false},
}

// formatOf returns the format of a key that is not empty. It is zero for an unknown kind.
func formatOf(key []byte) format {
	if bytes.HasPrefix(key, alertPrefix()) {
		// Thousands of alerts would exceed the size limit of the mirror, and losing one only repeats it.
		return format{"alert", func() any { return &AlertDelivery{} }, false}
	}
	if bytes.HasPrefix(key, channelPrefix()) {
		return format{"alert channel", func() any { return &AlertChannel{} }, true}
	}
	if bytes.HasPrefix(key, shareKey(nil)) {
		return format{"share", func() any { return &Share{} }, true}
	}
	if bytes.HasPrefix(key, spacePrefix()) {
		return format{"space history", func() any { return &SpaceHistory{} }, false}
	}
	if bytes.HasPrefix(key, trafficPrefix()) {
		return format{"traffic", func() any { return &Traffic{} }, false}
	}
	if bytes.HasPrefix(key, webKey()) {
		return format{"web UI", func() any { return &Web{} }, false}
	}
	return formats[key[0]]
}

// keyName formats a key for messages as its kind followed by the rest in hex.
func keyName(key []byte) string {
	if len(key) == 0 || formatOf(key).name == "" {
		return fmt.Sprintf("key %x", key)
	}
	return fmt.Sprintf("%s %x", formatOf(key).name, key[1:])
}

// check returns an error if value does not decode as the type that key implies.
func (c codec) check(key, value []byte) error {
	if len(key) == 0 {
		return errors.New("no key")
	}
	format := formatOf(key)
	if format.name == "" {
		return fmt.Errorf("unknown kind %d", key[0])
	}
	if format.value == nil {
		return nil
	}
	return c.decode(value, format.value())
}

package phrase

import (
	"cmp"
	"strings"
)

// Kind says what a term names.
type Kind string

// The kinds of term.
const (
	KindPlace    Kind = "place"    // APPLIANCE or APPLIANCE:POOL
	KindPool     Kind = "pool"     // POOL, after the word for its kind
	KindReplica  Kind = "replica"  // SHARE@SOURCE or SHARE@SOURCE:POOL
	KindSnapshot Kind = "snapshot" // its name, after the word "snapshot"
	KindTask     Kind = "task"     // its name, as the subject of a clause
	KindOption   Kind = "option"   // words with a flag
	KindSize     Kind = "size"     // BYTES or PART/WHOLE
)

// VaultPrefix begins the name that a vault has as a pool.
const VaultPrefix = "vault/"

// Term is a part of a sentence that readers know by different names.
type Term struct {
	Kind        Kind
	Value       string // as a command takes it
	Description string // of an option on a page, or of a place on a terminal; the share of a task; may be empty
	Place       string // to which a task copies; empty for any other term, and if the task only takes snapshots
}

func (t Term) text() Text {
	return begin + Text(t.Kind) + separator + Of(t.Value) + separator + Of(t.Description) + separator + Of(t.Place) + end
}

// String names t for a terminal. A vault has its own name there.
func (t Term) String() string {
	switch t.Kind {
	case KindPlace:
		if _, vault, isVault := strings.Cut(t.Value, ":"+VaultPrefix); isVault {
			return cmp.Or(t.Description, vault)
		}
	case KindPool:
		if vault, isVault := strings.CutPrefix(t.Value, VaultPrefix); isVault {
			return "vault " + vault
		}
		return "pool " + t.Value
	case KindSize:
		return t.inBinaryUnits()
	case KindReplica, KindSnapshot, KindTask, KindOption:
	}
	return t.Value
}

// Place names a pool or vault of an appliance. Without a pool, it names the appliance.
func Place(appliance, pool string) Text {
	if pool == "" {
		return PlaceAt(appliance)
	}
	return PlaceAt(appliance + ":" + pool)
}

// PlaceAt is like Place, for an address.
func PlaceAt(address string) Text { return Term{Kind: KindPlace, Value: address}.text() }

// PlaceFor is like PlaceAt, for a place that may be the vault of another appliance than reader.
func PlaceFor(reader, address string) Text {
	term := Term{Kind: KindPlace, Value: address}
	if appliance, vault, isVault := strings.Cut(address, ":"+VaultPrefix); isVault && appliance != reader {
		term.Description = vault + " of " + appliance
	}
	return term.text()
}

// Pool returns "pool NAME" or "vault NAME".
func Pool(name string) Text { return Term{Kind: KindPool, Value: name}.text() }

// Replica names a replica by its address. The name of a share stays as it is, unless it has the form of one.
func Replica(address string) Text { return Term{Kind: KindReplica, Value: address}.text() }

// Snapshot names a snapshot after the word "snapshot".
func Snapshot(name string) Text { return Term{Kind: KindSnapshot, Value: name}.text() }

// Task names a task as the subject of a clause. place is its address, or empty if the task only takes snapshots.
func Task(name, share, place string) Text {
	return Term{Kind: KindTask, Value: name, Description: share, Place: place}.text()
}

// Option returns words that mention a flag, and those that a page shows instead.
func Option(withFlag, description string) Text {
	return Term{Kind: KindOption, Value: withFlag, Description: description}.text()
}

// ForTerminal returns words that a page leaves out.
func ForTerminal(withFlag string) Text { return Option(withFlag, "") }

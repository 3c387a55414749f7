package ondisk

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/vault/format"
)

// labelVersion changes if the hashes do. A label of another version counts as none.
const labelVersion = 1

// Label lets a new installation recognise its vault without the key. It is stored unencrypted, so it has only
// salted hashes. Anyone can forge it, so it may stop a command, but must never authorise one. The zero value means none.
type Label struct {
	Version   int      `json:"version"`
	Salt      string   `json:"salt"`
	Appliance string   `json:"appliance"` // the hash of its name
	Shares    []string `json:"shares"`    // the hashes of their IDs, which cannot be guessed
}

// NewLabel returns the label of a vault. Equal arguments give equal labels.
func NewLabel(vault format.ID, appliance string, shares []btrfs.UUID) Label {
	l := Label{Version: labelVersion, Salt: Label{}.hash(vault[:])}
	l.Appliance = l.hash([]byte(appliance))
	for _, id := range shares {
		l.Shares = append(l.Shares, l.hash(id[:]))
	}
	slices.Sort(l.Shares)
	l.Shares = slices.Compact(l.Shares)
	return l
}

// IsZero reports whether the vault has no label.
func (l Label) IsZero() bool { return l.Salt == "" }

func (l Label) hasAppliance(name string) bool { return l.Appliance == l.hash([]byte(name)) }

func (l Label) hasShare(id btrfs.UUID) bool { return slices.Contains(l.Shares, l.hash(id[:])) }

func (l Label) hash(value []byte) string {
	const length = 8
	sum := sha256.Sum256(append([]byte("btrmesh label "+l.Salt), value...))
	return hex.EncodeToString(sum[:length])
}

package repo

import (
	"encoding/binary"

	"btrmesh/vault/format"
)

// PartEnd is the end of the last Part.
const PartEnd = 1 << 16

// Part selects the packs whose IDs start with a 16-bit number from From up to, but excluding, To. IDs are hashes, so parts of
// equal length have about equal sizes. The zero value selects none.
type Part struct{ From, To int }

func (p Part) has(pack format.ID) bool {
	position := int(binary.BigEndian.Uint16(pack[:]))
	return p.From <= position && position < p.To
}

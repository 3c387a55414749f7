package state

import "context"

// compactAt is the number of level-zero tables that triggers compaction. A read may have to search
// all of them.
const compactAt = 8

// Compact merges tables and discards deleted entries by rewriting the store once level zero has too
// many tables. Call it periodically and soon after startup, since every start adds a table;
// otherwise the store keeps growing. Compact blocks neither readers nor writers and cannot be
// cancelled.
//
// Badger's compactors are disabled because they poll 40 times a second, even on an idle NAS.
func (s *Store) Compact(context.Context) error {
	levels := s.db.Levels()
	size := int64(0) // compaction may need as much space as all tables together
	for _, level := range levels {
		size += level.Size
	}
	if levels[0].NumTables < compactAt || !s.spaceGuard.has(size) {
		return nil
	}
	return s.db.Flatten(1)
}

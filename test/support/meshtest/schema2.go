package meshtest

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"btrmesh/state"
)

// StartFromSchema2 starts a halted node as if a release before 1.3.0 had stored its state, which therefore names no
// exceptions. The store restores and migrates its own entries from a newer mirror in that release's format.
func (m *Member) StartFromSchema2() {
	m.T.Helper()
	const magic = "btrmesh members 1\n"
	const schemaKey, changesKey = "\x00", "\x0d" // see state/keys.go
	m.Update(func(tx *state.Tx) error {
		all, err := tx.Tasks()
		for _, t := range all {
			t.Follows = 0
			t.Inherited = 0
			err = errors.Join(err, tx.PutTask(t))
		}
		return err
	})
	file, err := m.Store.Backup(nil)
	m.Check(err)
	var items, kept [][]byte
	m.Check(cbor.Unmarshal(file[len(magic)+sha256.Size:], &items))
	for _, item := range items {
		var entry map[int][]byte
		m.Check(cbor.Unmarshal(item, &entry))
		switch key, value := string(entry[1]), entry[2]; key {
		case schemaKey:
			continue
		case changesKey:
			binary.BigEndian.PutUint64(value, binary.BigEndian.Uint64(value)+1)
		}
		encoded, err := cbor.Marshal(entry)
		m.Check(err)
		kept = append(kept, encoded)
	}
	body, err := cbor.Marshal(kept)
	m.Check(err)
	sum := sha256.Sum256(body)
	path := filepath.Join(m.T.TempDir(), "members")
	m.Check(os.WriteFile(path, slices.Concat([]byte(magic), sum[:], body), 0o600))
	m.Check(m.Store.UseMirror(path, new(state.Mended)))
	m.Start()
}

package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"btrmesh/internal/durable"
)

// Backup returns a consistent copy of all mirrored entries as one file.
//
// If identity, the content of the key file, is not empty, the backup includes it. Such a backup
// lets its holder impersonate the appliance and must be protected like a password. A backup without
// the key is usable only where the key file still exists.
func (s *Store) Backup(identity []byte) ([]byte, error) {
	values := map[string][]byte{string(keyOf(kindSchema)): binary.BigEndian.AppendUint32(nil, schema)}
	err := s.View(func(tx *Tx) error {
		var errs []error
		for _, key := range tx.mirroredKeys() {
			value, err := tx.value(key)
			errs = append(errs, err)
			if mirrored, err := tx.mirrored(key, value); err == nil { // a corrupt value cannot be restored
				values[string(key)] = mirrored
			}
		}
		return errors.Join(errs...)
	})
	if err != nil {
		return nil, err
	}
	if len(identity) > 0 {
		values[string([]byte{kindIdentity})] = identity
	}
	return s.pack(values)
}

// Backup is a parsed backup file.
type Backup struct {
	Appliance Appliance // the appliance that was backed up
	Identity  []byte    // content of the key file; empty if omitted
	Holds     Restored
	file      []byte
}

// ReadBackupFile calls [ReadBackup] for the file at path. It refuses one above 5 MiB without reading the rest.
func ReadBackupFile(path string) (Backup, error) {
	f, err := os.Open(path)
	if err != nil {
		return Backup{}, err
	}
	content, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err := errors.Join(err, f.Close()); err != nil {
		return Backup{}, err
	}
	if len(content) > maxFileBytes {
		return Backup{}, fmt.Errorf("it is larger than the limit of %d MiB for a backup of the state", maxFileBytes>>20)
	}
	return ReadBackup(content)
}

// ReadBackup parses a file created by [Store.Backup]. It returns a *SchemaError for one of a newer release.
func ReadBackup(file []byte) (b Backup, err error) {
	c, err := newCodec()
	if err != nil {
		return b, err
	}
	values, err := c.unpack(file)
	if err != nil {
		return b, err
	}
	if _, err := schemaOfFile(values); err != nil {
		return b, err
	}
	if c.decode(values[string(keyOf(kindAppliance))], &b.Appliance) != nil {
		return b, errors.New("the backup has no valid appliance record")
	}
	b.Identity, b.Holds, b.file = values[string([]byte{kindIdentity})], countOf(values), file
	return b, nil
}

// Restore installs the backup as the mirror at path. A new store opened with this mirror restores
// itself from it and rewrites the file without the key.
func (b Backup) Restore(path string) error { return durable.WriteFile(path, b.file, 0o600) }

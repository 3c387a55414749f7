package vaultpool

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"btrmesh/internal/durable"
)

// The files and directories of a vault on this appliance.
const (
	stateFile       = "vault.json"
	keyFile         = "key"
	credentialsFile = "credentials"
	snapshotsDir    = "snapshots"
	recordsDir      = "records"
	cacheDir        = "cache"

	tempPrefix = "." // of a file that is being written; see durable.WriteFile
	dirMode    = 0o700
)

// writeFile replaces a file atomically and durably. Only root can read it.
func writeFile(path string, content []byte) error { return durable.WriteFile(path, content, 0o600) }

// removeFile deletes a file durably, if it exists.
func removeFile(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

func writeJSON[T any](path string, value T) error {
	content, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	return writeFile(path, content)
}

// readDir returns the contents of the files in a directory by name. It deletes those that a crash left unfinished.
func readDir(dir string) (map[string][]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	contents := make(map[string][]byte, len(entries))
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if strings.HasPrefix(entry.Name(), tempPrefix) {
			err = os.Remove(path)
		} else {
			contents[entry.Name()], err = os.ReadFile(path)
		}
		if err != nil {
			return nil, err
		}
	}
	return contents, nil
}

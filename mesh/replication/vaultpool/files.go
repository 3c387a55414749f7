package vaultpool

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// The files and directories of a vault on this appliance.
const (
	stateFile       = "vault.json"
	keyFile         = "key"
	credentialsFile = "credentials"
	snapshotsDir    = "snapshots"
	recordsDir      = "records"
	cacheDir        = "cache"

	tempPrefix = "." // of a file that is being written
	dirMode    = 0o700
)

// writeFile replaces a file atomically and durably. Only root can read it.
func writeFile(path string, content []byte) error {
	dir := filepath.Dir(path)
	temp, err := os.CreateTemp(dir, tempPrefix)
	if err != nil {
		return err
	}
	_, err = temp.Write(content)
	err = errors.Join(err, temp.Sync(), temp.Close())
	if err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temp.Name()))
	}
	return syncDir(dir)
}

// removeFile deletes a file durably, if it exists.
func removeFile(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return syncDir(filepath.Dir(path))
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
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

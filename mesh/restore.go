package mesh

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/state"
)

// Restore installs the backup in file into stateDir, which must not hold any state other than a key. It
// does not open the store; the next daemon start rebuilds the store from the backup.
func Restore(stateDir, file string) (b state.Backup, err error) {
	if b, err = state.ReadBackupFile(file); err != nil {
		return b, fail.UnreadableBackup(file, err)
	}
	if err := prepareStateDir(stateDir); err != nil {
		return b, err
	}
	for _, name := range []string{stateName, mirrorName} {
		if _, err := os.Lstat(filepath.Join(stateDir, name)); !errors.Is(err, fs.ErrNotExist) {
			return b, fail.StateExists(stateDir, oldName(stateDir))
		}
	}
	if err := restoreKey(stateDir, file, b); err != nil {
		return b, err
	}
	return b, b.Restore(filepath.Join(stateDir, mirrorName))
}

// oldName returns the path that hints suggest for moving an existing state directory aside.
func oldName(stateDir string) string { return filepath.Clean(stateDir) + ".old" }

// restoreKey installs the backup's key if stateDir has none. It fails if the key and the backup belong
// to different appliances.
func restoreKey(stateDir, file string, b state.Backup) error {
	path := filepath.Join(stateDir, keyName)
	identity, err := certs.LoadIdentity(path)
	if errors.Is(err, fs.ErrNotExist) && len(b.Identity) == 0 {
		return fail.BackupWithoutKey(file, b.Appliance.Name, stateDir)
	}
	if errors.Is(err, fs.ErrNotExist) {
		identity, err = certs.RestoreIdentity(path, b.Identity)
	}
	if err != nil {
		return explainIdentity(path, err)
	}
	if identity.ID() != b.Appliance.ID {
		return fail.BackupOfOtherAppliance(file, b.Appliance.Name, stateDir, identity.ID().Short(), oldName(stateDir))
	}
	return nil
}

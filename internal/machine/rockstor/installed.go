package rockstor

import "os"

// home is where Rockstor's package installs it.
const home = "/opt/rockstor"

// IsInstalled reports whether Rockstor manages the pools of this machine.
func IsInstalled() bool {
	_, err := os.Stat(home)
	return err == nil
}

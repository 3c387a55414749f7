package fail

import "btrmesh/internal/problem"

// UnreadableBackup reports a state backup that cannot be read.
func UnreadableBackup(file string, cause error) *problem.Error {
	return problem.Fail(problem.CodeBadBackup, "file", file, "why", cause)
}

// BackupWithoutKey reports that neither a backup nor the state directory has the identity key.
func BackupWithoutKey(file, appliance, dir string) *problem.Error {
	return problem.Fail(problem.CodeBadBackup, "file", file, "appliance", appliance, "dir", dir)
}

// BackupOfOtherAppliance reports that the key in dir is not that of the backup. aside is where to move
// dir.
func BackupOfOtherAppliance(file, appliance, dir, other, aside string) *problem.Error {
	return problem.Fail(problem.CodeBadBackup,
		"file", file, "appliance", appliance, "dir", dir, "other", other, "aside", aside)
}

// AlreadyConfigured reports a configuration file that already names the appliance.
func AlreadyConfigured(path, name string) *problem.Error {
	return problem.Fail(problem.CodeConfigured, "path", path, "name", name)
}

// ForeignState reports a database that belongs to a different identity key.
func ForeignState(dir, owner, self string) *problem.Error {
	return problem.Fail(problem.CodeForeignState, "dir", dir, "owner", owner, "here", self)
}

// PortTaken reports that the UDP port is in use.
func PortTaken(port int) *problem.Error {
	return problem.Fail(problem.CodePortTaken, "port", port)
}

// StateLocked reports that another daemon uses the state directory.
func StateLocked(dir string) *problem.Error {
	return problem.Fail(problem.CodeSecondDaemon, "dir", dir)
}

// StateLockedBy reports that the daemon with this process ID uses the state directory.
func StateLockedBy(dir string, pid int) *problem.Error {
	return problem.Fail(problem.CodeSecondDaemon, "dir", dir, "pid", pid)
}

// SocketInUse reports that another daemon serves the socket.
func SocketInUse(socket string) *problem.Error {
	return problem.Fail(problem.CodeSecondDaemon, "socket", socket)
}

// ServiceOff reports that the local replication service is off.
func ServiceOff(self string) *problem.Error {
	return problem.Fail(problem.CodeServiceOff, "here", self)
}

// StateDamaged reports corrupt records in the database.
func StateDamaged(appliance string, found error) *problem.Error {
	return problem.Fail(problem.CodeStateDamaged, "appliance", appliance, "found", found)
}

// StateExists reports that a backup would overwrite a state. aside is where to move dir.
func StateExists(dir, aside string) *problem.Error {
	return problem.Fail(problem.CodeStateExists, "dir", dir, "aside", aside)
}

// StateFull reports that the disk of the state directory is full, or else its quota group if qgroup is not empty.
func StateFull(dir, free, qgroup string) *problem.Error {
	return problem.Fail(problem.CodeStateFull, "dir", dir, "free", free, "qgroup", qgroup)
}

// WebOff reports that the web UI is not served.
func WebOff(reason string) *problem.Error {
	return problem.Fail(problem.CodeWebOff, "why", reason)
}

// WebPasswordNeeded reports that the web UI would be reachable without a password.
func WebPasswordNeeded(address string) *problem.Error {
	return problem.Fail(problem.CodeWebPassword, "address", address)
}

// WideMode reports a private file that other users can access.
func WideMode(path, mode, want string) *problem.Error {
	return problem.Fail(problem.CodeWideModes, "path", path, "mode", mode, "want", want)
}

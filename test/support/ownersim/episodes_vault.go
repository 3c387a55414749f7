package ownersim

// The operations and episodes of the histories that have a vault. Those play all other episodes too.

var (
	addVault       = operation{"vault add --key-file", procedure, protectInVault("--key-file", "key")}
	addUnconfirmed = operation{"vault add", procedure, protectInVault()}
	confirmVault   = operation{"vault confirm", harmless, (*sim).confirmVault}
	checkVault     = operation{"vault check", harmless, vaultCommand("check", "--read-data")}
	pruneVault     = operation{"vault prune", harmless, vaultCommand("prune")}
	removeVault    = operation{"vault remove", mishap, vaultCommand("remove")}
	interruptPrune = operation{"interrupt a prune", harmless, (*sim).interruptPrune}

	unplugVault   = operation{"unplug a vault", harmless, func(s *sim) bool { return s.plugVault(s.at, false) }}
	plugVault     = operation{"plug in a vault", harmless, func(s *sim) bool { return s.plugVault(s.at, true) }}
	deleteInVault = operation{"delete files of a vault", mishap, (*sim).deleteVaultFiles}
	alterInVault  = operation{"alter files of a vault", mishap, (*sim).alterVaultFiles}
	rollBackVault = operation{"replace a vault with an older copy", mishap, (*sim).rollBackVault}
	healVault     = operation{"heal a vault", harmless, (*sim).healVault}

	rollBackFromVault = operation{"roll back from a vault", procedure, (*sim).rollBackFromVault}
	rollBackIgnoring  = operation{"ignore files and roll back", procedure, (*sim).rollBackIgnoring}
	recoverFromVault  = operation{"recover from a vault", incident, (*sim).recoverFromVault}
)

// vaultStarts give a vault to a mesh that is in order.
var vaultStarts = [][]operation{
	{addVault},
	{addVault},
	{addUnconfirmed, confirmVault},
	{addUnconfirmed, update, loseDatabase, confirmVault},
}

var ignoreEpisode = []operation{shorten, rollBackIgnoring}

var vaultRoutines = [][]operation{
	{shorten, update, update, interruptPrune, checkVault, inspectRestore},
	{pin, shorten, update, update, pruneVault, unpin, restoreFile},
	{interruptRun, pruneVault, checkVault},
	{unplugVault, update, leave, plugVault, run},
	{shorten, rollBackFromVault, pruneVault},
	{pin, update, recoverFromVault, update, unpin},
	{shorten, addPart, recoverFromVault, update, pruneVault, restoreTask},
	{deleteInVault, healVault, restoreTask},
	{alterInVault, healVault, pruneVault, restoreReplica},
	{rollBackVault, healVault, rollbackTo},
	{shorten, reverseRansomware, pruneVault},
	{breakClock, update, shorten, update, pruneVault, correctClocks, update, restoreFile},
	{replacePart, rollBackDeleted},
	{failBackInPlace, checkVault},
}

var vaultMishaps = [][]operation{
	{update, deleteInVault, paste, restoreTask},
	{update, alterInVault, pruneVault, restoreReplica, paste},
	{shorten, rollBackVault, update, pruneVault},
	{pin, deleteInVault, loseDatabase, update, unpin},
	{update, update, deleteSnapshot, interruptPrune, checkVault},
	{unplugVault, update, paste, restoreTask, plugVault, run},
	{unplugVault, createSnapshot, deleteShare, plugVault, paste},
	{deleteShare, deleteInVault, restoreTask},
	{archive, removeVault, paste},
	{rotSource, update, checkVault, paste, restoreTask},
	{deleteShare, create, update, paste, pruneVault},
	{rename, update, verify, deleteReplica, run},
	{addPart, deleteInVault, rollbackTo, paste},
}

package ownersim

// The operations and episodes of the commands that change shares in place.

var (
	rollbackTo     = operation{"rollback --to", mishap, (*sim).rollBackAnyhow}
	rollbackAlarm  = operation{"rollback --before-alarm", mishap, rollbackCommand("--before-alarm")}
	rollbackUndo   = operation{"rollback --undo", mishap, rollbackCommand("--undo")}
	rollbackResume = operation{"rollback --resume", harmless, rollbackCommand("--resume")}
	handOverShares = operation{"handover", mishap, (*sim).handOverAnyhow}
	failOverShares = operation{"failover", mishap, takeOverAnyhow("failover")}
	failBackShares = operation{"failback", mishap, takeOverAnyhow("failback")}
	undoFailover   = operation{"failover --undo", mishap, (*sim).undoFailoverAnyhow}
	leaveForGood   = operation{"handover --for-good", mishap, (*sim).leaveAnyhow}
	splitShares    = operation{"fail over while the source runs", incident, (*sim).failOverWithoutCause}
	setGuard       = operation{"replica guard", harmless, (*sim).setGuard}

	rollBackInPlace   = operation{"roll back in place", procedure, (*sim).rollBackInPlace}
	rollBackDeleted   = operation{"roll back a deletion", procedure, (*sim).rollBackDeleted}
	stopRollback      = operation{"stop a rollback half-way", procedure, (*sim).stopRollbackHalfWay}
	reverseRansomware = operation{"roll back ransomware", procedure, (*sim).reverseRansomware}
	failBackInPlace   = operation{"fail over and back in place", procedure, (*sim).failOverAndBackInPlace}
	tryFailover       = operation{"fail over and undo it", procedure, (*sim).failOverAndUndo}
)

var inPlaceRoutines = [][]operation{
	{rollBackInPlace, restoreFile, inspectRestore},
	{shorten, rollBackInPlace, update, update},
	{secondCopy, addPart, rollBackInPlace, loseDatabase, update},
	{rollBackDeleted, update},
	{stopRollback, restoreFile},
	{shorten, stopRollback, update, inspectRestore},
	{reverseRansomware, update},
	{setGuard, secondCopy, shorten, reverseRansomware},
	{failBackInPlace},
	{editTask, shorten, failBackInPlace, update, inspectRestore},
	{secondCopy, failBackInPlace, rollBackInPlace},
	{splitShares, update, handOverShares, failBackShares},
	{massChange, run, rollbackAlarm, rollbackUndo, paste},
	{tryFailover, update, failBackInPlace},
}

var inPlaceMishaps = [][]operation{
	{rollbackTo},
	{rollbackUndo, rollbackResume, rollbackAlarm},
	{update, write, rollbackTo, shorten, update, rollbackUndo},
	{update, powerOff, rollbackTo, powerOn, restoreTask},
	{update, rollbackTo, loseDatabase, rollbackUndo, restoreReplica},
	{deleteShare, rollbackTo},
	{deleteShare, create, rollbackTo, rollbackUndo},
	{update, rotSource, rollbackTo},
	{update, write, fillSource, rollbackTo, freeSpace},
	{breakClock, update, write, rollbackTo, correctClocks, update},
	{update, rename, rollbackTo},
	{update, corrupt, rollbackTo, rollbackUndo},
	{addUSB, update, eraseLocal, rollbackTo, update},
	{update, disable, write, rollbackTo, enable, run},
	{update, write, rollbackTo, release, rollbackUndo},
	{addRelay, update, runRelays, eraseReplica, rollbackTo},
	{addTask, update, failOverShares, write, handOverShares, failBackShares, update},
	{corrupt, verify, failOverShares, paste},
	{failOverShares, deleteShare, paste, paste},
	{failOverShares, update, handOverShares, swapDisk, failBackShares},
	{failOverShares, update, powerOff, handOverShares, powerOn, paste, paste},
	{handOverShares, failOverShares, handOverShares, failBackShares, handOverShares, failOverShares, paste},
	{handOverShares, rollbackTo, takeBack},
	{handOverShares, failOverShares, update, paste},
	{failOverShares, update, rollbackTo, handOverShares, failBackShares},
	{write, failOverShares, write, failBackShares, paste},
	{handOverShares, failOverShares, write, handOverShares, loseDatabase, failBackShares, update},
	{failOverShares, update, undoFailover, paste, failBackShares},
	{failOverShares, update, leaveForGood, paste, handOverShares, failBackShares},
}

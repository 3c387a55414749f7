package ownersim

// operation is one action of the owner, or an accident. apply reports whether it was possible.
type operation struct {
	name  string
	kind  kind
	apply func(*sim) bool
}

// kind is the effect of an operation on the order of the mesh.
type kind int

const (
	mishap    kind = iota // ends the order
	harmless              // keeps it, at least by the end of its episode
	procedure             // needs it and keeps it
	incident              // needs it and ends it
)

func (k kind) needsOrder() bool { return k == procedure || k == incident }
func (k kind) endsOrder() bool  { return k == mishap || k == incident }

var (
	write        = operation{"write", mishap, (*sim).write}
	create       = operation{"create a share", mishap, (*sim).createShare}
	rename       = operation{"rename a share", mishap, (*sim).renameShare}
	deleteShare  = operation{"delete a share", mishap, (*sim).deleteShare}
	rollBack     = operation{"roll back by hand", mishap, (*sim).rollBackByHand}
	massChange   = operation{"rewrite all documents", incident, (*sim).massChange}
	eraseReplica = operation{"erase a replica", harmless, (*sim).eraseReplica}
	eraseNewest  = operation{"erase the newest received snapshot", mishap, (*sim).eraseNewest}
	eraseLocal   = operation{"erase a local snapshot", mishap, (*sim).eraseLocal}
	unprotect    = operation{"make a replica writable", mishap, (*sim).unprotect}
	corrupt      = operation{"corrupt a replica", mishap, (*sim).corruptReplica}
	rotSource    = operation{"corrupt a source", mishap, (*sim).corruptSource}

	swapDisk      = operation{"swap a disk", mishap, (*sim).swapDisk}
	powerOff      = operation{"power off", harmless, (*sim).powerOff}
	powerOn       = operation{"power on", harmless, (*sim).powerOn}
	lose          = operation{"lose an appliance", mishap, (*sim).lose}
	loseDatabase  = operation{"lose a database", harmless, (*sim).loseDatabase}
	fillSource    = operation{"fill the source", harmless, (*sim).fillSource}
	fillTarget    = operation{"fill a target", harmless, (*sim).fillTarget}
	freeSpace     = operation{"free space", harmless, (*sim).freeSpace}
	breakClock    = operation{"set a clock wrong", harmless, (*sim).breakClock}
	correctClocks = operation{"correct the clocks", harmless, (*sim).correctClocks}
	unplug        = operation{"unplug a USB disk", mishap, func(s *sim) bool { return s.plugUSB(s.at, false) }}
	plug          = operation{"plug in a USB disk", mishap, func(s *sim) bool { return s.plugUSB(s.at, true) }}
	leave         = operation{"stay away for days", harmless, (*sim).stayAway}
	outwait       = operation{"wait until a holder is replaced", mishap, (*sim).outwait}

	update     = operation{"write and run", harmless, (*sim).update}
	run        = operation{"task run", harmless, (*sim).runTasks}
	syncShares = operation{"write and sync", harmless, (*sim).writeAndSync}
	serviceOff = operation{"service off", harmless, func(s *sim) bool { return s.try(s.at, "service", "off") }}
	serviceOn  = operation{"service on", harmless, func(s *sim) bool { return s.try(s.at, "service", "on") }}
	addTask    = operation{"task add", mishap, (*sim).addTask}
	addUSB     = operation{"task add to a second pool", mishap, (*sim).addSecondPool}
	addRelay   = operation{"task add of a relay", mishap, (*sim).addRelay}
	runRelays  = operation{"task run of a relay", mishap, (*sim).runRelays}
	editTask   = operation{"task edit", harmless, (*sim).editTask}
	renameTask = operation{"task rename", harmless, (*sim).renameTask}
	shorten    = operation{"shorten the retention", harmless, (*sim).shortenRetention}
	runFull    = operation{"task run --full", harmless, taskCommand("run", "--full")}
	disable    = operation{"task disable", mishap, taskCommand("disable")}
	release    = operation{"task disable --release", mishap, taskCommand("disable", "--release")}
	archive    = operation{"task archive", mishap, taskCommand("archive")}
	enable     = operation{"task enable", mishap, taskCommand("enable")}
	takeBack   = operation{"handover --undo", mishap, func(s *sim) bool { return s.try(s.at, "handover", "--undo") }}

	editGrant     = operation{"pool allow", harmless, (*sim).editGrant}
	denyGrant     = operation{"pool deny", mishap, (*sim).denyGrant}
	openToAll     = operation{"pool allow --all-members", harmless, (*sim).openToAll}
	closeToAll    = operation{"pool deny --all-members", mishap, (*sim).closeToAll}
	offerPool     = operation{"grant a pool unasked", harmless, (*sim).offerPool}
	trust         = operation{"appliance trust", harmless, (*sim).trust}
	drain         = operation{"appliance drain", mishap, (*sim).drain}
	drainTo       = operation{"appliance drain --to", mishap, (*sim).drainTo}
	expel         = operation{"remove a holder", mishap, (*sim).expelHolder}
	setSite       = operation{"appliance site", harmless, func(s *sim) bool { return s.try(s.at, "appliance", "site", "office") }}
	disablePolicy = operation{"policy disable", mishap, policyCommand("disable")}
	enablePolicy  = operation{"policy enable", mishap, policyCommand("enable")}
	removePolicy  = operation{"policy remove", mishap, policyCommand("remove")}
	dismiss       = operation{"notice dismiss", harmless, (*sim).dismissNotices}
	lookAtSpace   = operation{"space", harmless, (*sim).lookAtSpace}
	purge         = operation{"purge", mishap, (*sim).purge}
	manageAlerts  = operation{"alert add and snooze", harmless, (*sim).manageAlerts}

	restoreTask     = operation{"restore --as on the source", mishap, (*sim).restoreTask}
	restoreReplica  = operation{"restore --as on a target", mishap, (*sim).restoreReplica}
	abandonRestore  = operation{"abandon a restore", mishap, (*sim).abandonRestore}
	promote         = operation{"failover --as", mishap, (*sim).promote}
	followPromotion = operation{"repeat a failover", mishap, (*sim).repeatFailover}
	verify          = operation{"verify", harmless, (*sim).verifyCopy}
	repairReplica   = operation{"replica repair", harmless, replicaCommand("repair")}
	deleteReplica   = operation{"replica delete", mishap, replicaCommand("delete")}
	replaceSource   = operation{"replace a lost appliance", mishap, (*sim).replaceSource}

	pin            = operation{"snapshot pin", harmless, (*sim).pin}
	unpin          = operation{"snapshot unpin", harmless, (*sim).unpinAll}
	createSnapshot = operation{"snapshot create", harmless, (*sim).createSnapshot}
	deleteSnapshot = operation{"snapshot delete", mishap, (*sim).deleteSnapshot}
	interruptRun   = operation{"interrupt a run", harmless, (*sim).interruptRun}
	paste          = operation{"paste the hint of a warning", mishap, (*sim).pasteWarning}

	addPart        = operation{"add a nested subvolume", procedure, (*sim).addPart}
	cloneShare     = operation{"clone a share", procedure, (*sim).cloneShare}
	replacePart    = operation{"replace a nested subvolume", procedure, (*sim).replacePart}
	excludePart    = operation{"exclude a nested subvolume", procedure, (*sim).excludePart}
	inspectRestore = operation{"restore beside the share", procedure, (*sim).inspectRestore}
	restoreFile    = operation{"file restore", procedure, (*sim).restoreFile}
	testRestore    = operation{"file test", procedure, (*sim).testRestore}
	restoreMissing = operation{"restore missing files", procedure, (*sim).restoreMissing}
	protectAgain   = operation{"protect a share again", procedure, (*sim).protectAgain}
	restoreDeleted = operation{"restore a deleted share", procedure, (*sim).restoreDeleted}
	swapRestored   = operation{"roll back as in the manual", procedure, (*sim).rollBack}
	ransomware     = operation{"recover from ransomware", procedure, (*sim).surviveRansomware}
	secondCopy     = operation{"ask for two copies", procedure, (*sim).addSecondCopy}
	rotateDisks    = operation{"rotate USB disks", procedure, (*sim).rotateDisks}
	endRotation    = operation{"stop rotating USB disks", mishap, (*sim).endRotation}
	schedule       = operation{"leave a run to the schedule", procedure, (*sim).leaveToSchedule}
	outage         = operation{"write during an outage", procedure, (*sim).writeDuringOutage}
	reapply        = operation{"export and apply", procedure, (*sim).reapply}
)

// routines are the episodes that start with the mesh in order. Most also end with it.
var routines = [][]operation{
	{update, update},
	{addPart},
	{replacePart},
	{replacePart, inspectRestore},
	{addPart, replacePart, inspectRestore},
	{excludePart},
	{inspectRestore},
	{restoreFile, testRestore, reapply},
	{protectAgain, syncShares, restoreMissing},
	{addPart, syncShares},
	{restoreDeleted},
	{shorten, restoreDeleted, update, update},
	{swapRestored},
	{swapRestored, update},
	{shorten, ransomware},
	{secondCopy},
	{rotateDisks, endRotation},
	{schedule},
	{outage},
	{interruptRun},
	{loseDatabase, update},
	{eraseReplica},
	{renameTask, update, setSite},
	{breakClock, update, correctClocks, update, restoreFile, inspectRestore},
	{pin, shorten, breakClock, update, update, correctClocks, update, unpin},
	{pin, fillTarget, update, lookAtSpace, unpin, freeSpace, run},
	{openToAll, reapply, secondCopy},
	{offerPool, expel},
	{offerPool, drain},
	{offerPool, drain, trust},
	{offerPool, drainTo, update},
	{drainTo, drainTo, offerPool, update},
	{offerPool, powerOff, outwait, powerOn},
	{shorten, massChange, run, breakClock, update, leave, update},
	{powerOff, createSnapshot, massChange, createSnapshot, fillSource, leave, freeSpace, powerOn, run},
	{secondCopy, shorten, replaceSource, update, update},
}

// mishaps are the episodes that may start in any state. The longer ones
// reach states that independent choices would rarely produce.
var mishaps = [][]operation{
	{write},
	{syncShares},
	{update},
	{rename},
	{rollBack},
	{rollBack, update},
	{addTask},
	{editTask, update},
	{editGrant, editGrant, update},
	{denyGrant, update, paste},
	{openToAll, denyGrant, update, paste},
	{openToAll, addTask, editGrant, closeToAll, update},
	{runFull},
	{disable},
	{enable},
	{release},
	{archive},
	{restoreTask},
	{restoreReplica},
	{verify},
	{deleteReplica},
	{paste},
	{dismiss, manageAlerts, paste, paste},
	{eraseNewest},
	{eraseLocal, update, paste},
	{unprotect, paste},
	{corrupt},
	{swapDisk, paste},
	{lose, paste},
	{replaceSource, paste},
	{interruptRun},
	{serviceOff, write, leave, serviceOn},
	{createSnapshot, deleteSnapshot},
	{pin, editTask, update, update, deleteSnapshot, unpin},
	{pin, release, deleteReplica, unpin},
	{disablePolicy, update, enablePolicy},
	{removePolicy, deleteReplica},
	{pin, lookAtSpace, purge, update},
	{update, update, abandonRestore},
	{corrupt, verify, paste},
	{corrupt, repairReplica, update},
	{corrupt, verify, editTask, run},
	{corrupt, verify, loseDatabase, restoreReplica},
	{rotSource, update, restoreTask},
	{rotSource, verify, paste},
	{rotSource, shorten, runFull, update},
	{rename, create, paste},
	{deleteShare, paste},
	{deleteShare, create, update, paste},
	{deleteShare, create, runFull, update, restoreTask},
	{powerOff, update, paste, powerOn, run},
	{powerOff, createSnapshot, deleteShare, powerOn, paste, shorten, update, update},
	{powerOff, createSnapshot, deleteShare, restoreTask, powerOn},
	{serviceOff, eraseReplica, serviceOn},
	{serviceOff, addTask, rename, create, addTask, serviceOn},
	{disable, deleteReplica, enable},
	{disable, deleteReplica, deleteShare, release},
	{release, deleteShare, deleteReplica},
	{promote, update, paste},
	{addTask, promote, promote},
	{handOverShares, takeBack},
	{handOverShares, promote, followPromotion},
	{promote, followPromotion, handOverShares, promote},
	{addRelay, update, runRelays, restoreReplica},
	{addRelay, eraseReplica, promote},
	{addRelay, update, runRelays, powerOff, deleteShare, restoreTask, powerOn},
	{addUSB, update, restoreReplica},
	{addUSB, unplug, update, leave, plug, restoreTask},
	{addUSB, eraseReplica, deleteShare, paste},
	{fillTarget, update, paste, freeSpace},
	{breakClock, update, shorten, update, restoreTask},
}

package ownersim

// operation is one action of the owner, or an accident. apply reports whether it was possible.
type operation struct {
	name  string
	apply func(*sim) bool
}

var (
	write       = operation{"write", (*sim).write}
	update      = operation{"write and run", func(s *sim) bool { return s.write() && taskCommand("run")(s) }}
	create      = operation{"create a share", (*sim).createShare}
	rename      = operation{"rename a share", (*sim).renameShare}
	deleteShare = operation{"delete a share", (*sim).deleteShare}
	rollBack    = operation{"roll back", (*sim).rollBack}

	eraseReplica = operation{"erase a replica", (*sim).eraseReplica}
	eraseNewest  = operation{"erase the newest received snapshot", (*sim).eraseNewest}
	eraseLocal   = operation{"erase a local snapshot", (*sim).eraseLocal}
	unprotect    = operation{"make a replica writable", (*sim).unprotect}
	corrupt      = operation{"corrupt a replica", (*sim).corrupt}

	swapDisk = operation{"swap a disk", (*sim).swapDisk}
	powerOff = operation{"power off", (*sim).powerOff}
	powerOn  = operation{"power on", (*sim).powerOn}
	lose     = operation{"lose an appliance", (*sim).lose}

	serviceOff = operation{"service off", func(s *sim) bool { return s.try(s.at, "service", "off") }}
	serviceOn  = operation{"service on", func(s *sim) bool { return s.try(s.at, "service", "on") }}
	addTask    = operation{"task add", (*sim).addTask}
	editTask   = operation{"task edit", (*sim).editTask}
	editGrant  = operation{"pool allow", (*sim).editGrant}
	run        = operation{"task run", taskCommand("run")}
	runFull    = operation{"task run --full", taskCommand("run", "--full")}
	disable    = operation{"task disable", taskCommand("disable")}
	release    = operation{"task disable --release", taskCommand("disable", "--release")}
	enable     = operation{"task enable", taskCommand("enable")}
	handOver   = operation{"task handover", taskCommand("handover")}
	takeBack   = operation{"task takeback", taskCommand("takeback")}

	restoreTask    = operation{"task restore", (*sim).restoreTask}
	restoreReplica = operation{"replica restore", (*sim).restoreReplica}
	promote        = operation{"replica promote", (*sim).promote}
	reverse        = operation{"replica reverse", (*sim).reverse}
	verify         = operation{"replica verify", replicaCommand("verify", "--deep")}
	repairReplica  = operation{"replica repair", replicaCommand("repair")}
	deleteReplica  = operation{"replica delete", replicaCommand("delete")}

	pin            = operation{"snapshot pin", (*sim).pin}
	unpin          = operation{"snapshot unpin", (*sim).unpinAll}
	createSnapshot = operation{"snapshot create", (*sim).createSnapshot}
	deleteSnapshot = operation{"snapshot delete", (*sim).deleteSnapshot}
	outage         = operation{"write during an outage", (*sim).writeDuringOutage}
	addPolicy      = operation{"policy add", (*sim).addPolicy}
	removePolicy   = operation{"policy remove", (*sim).removePolicies}

	interruptRestore = operation{"interrupt a restore", (*sim).interruptRestore}
	interruptRun     = operation{"interrupt a run", (*sim).interruptRun}
	fallBehind       = operation{"let a copy grow old", (*sim).fallBehind}
	paste            = operation{"paste the hint of a warning", (*sim).pasteWarning}
)

// episodes are the sequences that a simulation chooses from. The longer ones
// reach states that independent choices would rarely produce.
var episodes = [][]operation{
	{write},
	{update},
	{update, update},
	{rename},
	{rollBack},
	{rollBack, update},
	{addTask},
	{editTask, update},
	{editGrant, editGrant},
	{runFull},
	{disable},
	{enable},
	{release},
	{restoreTask},
	{restoreReplica},
	{verify},
	{deleteReplica},
	{paste},
	{paste, paste},
	{eraseReplica},
	{eraseNewest},
	{eraseLocal, update, paste},
	{unprotect, paste},
	{corrupt},
	{swapDisk, paste},
	{lose, paste},
	{interruptRun},
	{fallBehind},
	{outage},
	{createSnapshot, deleteSnapshot},
	{pin, editTask, update, update, deleteSnapshot, unpin},
	{pin, release, deleteReplica, unpin},
	{addPolicy, rename, create, update, removePolicy},
	{addPolicy, rollBack, eraseReplica, removePolicy},
	{addPolicy, deleteShare, paste, removePolicy},
	{addPolicy, powerOff, update, powerOn, removePolicy},
	{update, update, interruptRestore},
	{corrupt, verify, paste},
	{corrupt, repairReplica, update},
	{corrupt, verify, editTask, run},
	{corrupt, verify, restoreReplica},
	{rename, create, paste},
	{deleteShare, paste},
	{deleteShare, create, update, paste},
	{deleteShare, create, runFull, update, restoreTask},
	{powerOff, update, paste, powerOn},
	{serviceOff, eraseReplica, serviceOn},
	{serviceOff, addTask, rename, create, addTask, serviceOn},
	{disable, deleteReplica, enable},
	{disable, deleteReplica, deleteShare, release},
	{release, deleteShare, deleteReplica},
	{promote, update, paste},
	{addTask, promote, promote},
	{handOver, takeBack},
	{handOver, promote, reverse},
	{promote, reverse, handOver, promote, reverse},
}

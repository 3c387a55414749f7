//go:build root

package drills

import (
	"crypto/sha256"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// troubleScripts cause the damage, and then follow the manual.
var troubleScripts = map[trouble]func(*drill){
	holderReplaced:    (*drill).replaceFullHolder,
	holderRetired:     (*drill).retireHolder,
	filesDeleted:      (*drill).loseFiles,
	ransomware:        (*drill).sufferRansomware,
	sourceDiskDead:    (*drill).loseSourceDisk,
	topLost:           (*drill).loseFilesAtTop,
	backupDiskDead:    (*drill).loseBackupDisk,
	sourceLost:        (*drill).loseSource,
	targetLost:        (*drill).loseTarget,
	targetReinstalled: (*drill).reinstallTarget,
	targetRetired:     (*drill).retireTarget,
	nameReused:        (*drill).reuseName,
	relayEndLost:      (*drill).loseRelayEnd,
	failback:          (*drill).failBackAndCleanUp,
	failoverUndone:    (*drill).undoFailover,
	failoverReplaced:  (*drill).failBackToSuccessor,
	plannedMove:       (*drill).moveAndReturn,
	standInDeleted:    (*drill).deleteStandIn,
	standInLost:       (*drill).loseStandIn,
	failoverForGood:   (*drill).stayOnStandIn,
	vaultFilesLost:    (*drill).loseVaultFiles,
	vaultMoved:        (*drill).moveVault,
	standInAttacked:   (*drill).failBackAfterRansomware,
	shareReplaced:     (*drill).replaceShare,
	rolledBackByHand:  (*drill).rollBackByHand,
	diskCloned:        (*drill).returnToClone,
	machineImaged:     (*drill).returnToMachineImage,
	vaultEdited:       (*drill).rollBackToEditedSnapshot,
	vaultSwapped:      (*drill).swapVault,
	recoveredInSteps:  (*drill).recoverInSteps,
	targetJoinsLate:   (*drill).recoverBeforePairing,
	mountsDiffer:      (*drill).useMounts,
	placeFull:         (*drill).fillPlace,
	placeThinned:      (*drill).thinFullPlace,
	targetSleeps:      (*drill).letTargetSleep,
	awkwardNames:      (*drill).useAwkwardNames,
	nameTaken:         (*drill).reachForTakenName,
	secondFailover:    (*drill).failOverTwice,
	shareRetired:      (*drill).retireShareInRockstor,
	promotedByHand:    (*drill).recoverAfterPromotion,
	diskOutgrown:      (*drill).moveToBiggerDisk,
	targetSucceeded:   (*drill).succeedTarget,
	shareForgotten:    (*drill).forgetShare,
	serverReinstalled: (*drill).reinstallServer,
	lostWhileCopying:  (*drill).loseSourceWhileCopying,
	briefFileLost:     (*drill).loseBriefFile,
	historyShort:      (*drill).shortenHistory,
	partsBehind:       (*drill).loseDiskWithPartsBehind,
	olderDiskFirst:    (*drill).recoverFromOlderDisk,
	wipedBetweenTools: (*drill).wipeBetweenTools,
	newPartAttacked:   (*drill).attackNewPart,
	setUpRepeated:     (*drill).repeatSetUp,
	falseAlarmFirst:   (*drill).sufferAttackAfterChore,
	badBlock:          (*drill).sufferBadBlock,
}

// loseFiles deletes every fifth file of the protected subvolumes, and follows docs/files.md.
func (d *drill) loseFiles() {
	for i, path := range d.protectedFiles() {
		if i%5 == 0 {
			d.must(os.Remove(path))
		}
	}
	d.writeOffLosses()
	d.work()
	d.sync()
	for _, share := range d.shares() {
		d.do(d.live, "restore", d.live.path(share))
	}
	d.loseFolder()
	d.loseFileWhileTidying()
}

// loseFileWhileTidying moves one file and deletes another, finds that without naming its share, restores only it, and undoes that.
func (d *drill) loseFileWhileTidying() {
	desk := d.live.path(d.shares()[0] + "/desk")
	d.must(os.Mkdir(desk, 0o755))
	for _, name := range []string{"tax return", "memo"} {
		d.must(os.WriteFile(filepath.Join(desk, name), []byte(contentOf(name)), 0o644))
	}
	d.sync()
	d.must(os.Rename(desk+"/memo", desk+"/filed"))
	d.must(os.Remove(desk + "/tax return"))
	if found := d.live.execute("file", "find", "return tax"); !strings.Contains(found.stdout, "desk/tax return") {
		d.fail(hintsLeadHome, "the search of all shares missed the file: %v", found)
	}
	want := tree{"filed": contentOf("memo"), "tax return": contentOf("tax return")}
	if d.do(d.live, "restore", desk, "--since", "yesterday") && !maps.Equal(d.readTree(desk), want) {
		d.fail(hintsLeadHome, "the restore left %s with the files %v", desk, slices.Sorted(maps.Keys(d.readTree(desk))))
	}
	d.must(os.WriteFile(desk+"/later", []byte(contentOf("later")), 0o644))
	want = tree{"filed": contentOf("memo"), "later": contentOf("later")}
	if d.do(d.live, "restore", desk, "--undo") && !maps.Equal(d.readTree(desk), want) {
		d.fail(nothingVanishes, "the undo left %s with the files %v", desk, slices.Sorted(maps.Keys(d.readTree(desk))))
	}
	d.must(os.RemoveAll(desk)) // as in loseFolder
}

// loseFolder deletes a folder while the work around it goes on, and follows docs/files.md.
func (d *drill) loseFolder() {
	folder := d.live.path(d.shares()[0] + "/wiki")
	d.must(os.Mkdir(folder, 0o755))
	d.must(os.WriteFile(folder+"/page", []byte(contentOf("page")), 0o644))
	d.sync()
	before := time.Now().Format(time.RFC3339Nano)
	time.Sleep(time.Second) // the time of a snapshot may be rounded down to the second
	d.must(os.RemoveAll(folder))
	d.work()
	if d.do(d.live, "rollback", folder, "--to", before) && d.readTree(folder)["page"] != contentOf("page") {
		d.fail(hintsLeadHome, "the rollback did not bring back %s", folder)
	}
	d.must(os.RemoveAll(folder)) // the final checks know only the files of the clients
}

// sufferRansomware encrypts the protected subvolumes, and follows docs/ransomware.md.
func (d *drill) sufferRansomware() {
	d.encryptFiles(d.protectedFiles())
	d.sync()
	d.awaitAlarms(d.subvolumes, d.places...)
	warning := d.awaitAccusation(d.shares()...)
	d.work()
	if d.pasteRollback(warning) {
		d.acknowledgeAlarms()
	}
}

// encryptFiles replaces each file by random bytes under a new name.
func (d *drill) encryptFiles(paths []string) {
	for _, path := range paths {
		noise := make([]byte, len(contentOf(path)))
		_, err := rand.NewChaCha8(sha256.Sum256([]byte(filepath.Base(path)))).Read(noise)
		d.must(err)
		d.must(os.WriteFile(path+".locked", noise, 0o644))
		d.must(os.Remove(path))
	}
	d.writeOffLosses()
}

// protectedFiles returns the paths of the live files, without those of excluded subvolumes.
func (d *drill) protectedFiles() []string {
	var paths []string
	for _, s := range d.subvolumes {
		if name, exists := s.nameOn(d.live); exists && !s.excluded {
			files, err := filepath.Glob(d.live.path(name + "/file-*"))
			d.must(err)
			paths = append(paths, files...)
		}
	}
	return paths
}

// loseSourceDisk follows docs/recovery.md.
func (d *drill) loseSourceDisk() {
	d.replaceDisk(d.source, d.source.tank)
	d.do(d.source, "recover")
}

// recoverInSteps recovers the last share of a dead disk, and leaves the others to the hints of sync.
func (d *drill) recoverInSteps() {
	shares := d.shares()
	d.replaceDisk(d.source, d.source.tank)
	if d.do(d.source, "recover", shares[len(shares)-1]) {
		d.do(d.source, "sync")
	}
}

func (d *drill) rollBackToLatest() {
	d.do(d.live, slices.Concat([]string{"rollback"}, d.shares(), []string{"--to", "latest"})...)
}

// loseBackupDisk follows docs/recovery.md for a pool, and docs/reference/vaults.md for a vault.
func (d *drill) loseBackupDisk() {
	p := d.places[0]
	if p.kind == usbVault {
		d.replaceVault(p)
	} else {
		if d.absent == p {
			d.bringBack()
		}
		if p.kind == usbPool && p.isAvailable() {
			d.plugInNamesake(p)
			d.turnReadOnly(p)
		}
		d.replaceDisk(p.host, p.disk)
		d.do(p.host, "pool", "adopt", p.disk.label)
		if d.hasBystander() && d.bystander.disk == p.disk {
			d.do(p.host, "recover")
		}
	}
	d.sync()
}

// plugInNamesake lets a second disk with the same label take one turn. Status must then say how to tell them apart.
func (d *drill) plugInNamesake(p *place) {
	namesake := d.newDisk(p.disk.label)
	for _, k := range []*disk{namesake, p.disk} {
		p.disk.unplug()
		namesake.unplug()
		k.plug(p.host.usbPort())
		d.do(p.host, "pool", "adopt", k.label)
		d.work()
		d.sync()
	}
	isReported := func() bool { return strings.Contains(p.host.execute("status", "--json").stdout, "disk.same_name") }
	if !eventually(*patience, isReported) {
		d.fail(hintsLeadHome, "status does not say that two disks are called %s", p.disk.label)
	}
	namesake.destroy()
}

// turnReadOnly mounts a backup disk read-only, which status must report once a copy waits for it.
func (d *drill) turnReadOnly(p *place) {
	eventually(hangTimeout, func() bool { // it is busy during a run
		return syscall.Mount("", p.disk.dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, "") == nil
	})
	p.host.run("sync")
	isReported := func() bool {
		return slices.ContainsFunc(p.host.warnings(), func(c cause) bool { return c.Code == "pool.read_only" })
	}
	if !eventually(*patience, isReported) {
		d.fail(hintsLeadHome, "status does not say that %s is read-only", p)
	}
}

// loseVaultFiles deletes the index of a vault, which the next sync must notice although no share has changed.
func (d *drill) loseVaultFiles() {
	p := d.placesOf(usbVault)[0]
	d.attach(p)
	d.sync()
	d.must(os.RemoveAll(vaultIn(p.disk.dir) + "/index"))
	d.sync()
}

// moveVault follows docs/reference/vaults.md with a copy that lacks the data, and erases the old files at once. The vault
// then returns to its usual path, where the checks look for it.
func (d *drill) moveVault() {
	p := d.placesOf(usbVault)[0]
	d.attach(p)
	d.sync()
	d.syncElsewhere(p)
	usual := vaultIn(p.disk.dir)
	interim := usual + "-new"
	d.copyVault(p, interim)
	d.must(os.RemoveAll(interim + "/data"))
	d.do(d.source, "vault", "add", p.disk.label, interim)
	hasWarned := strings.Contains(d.outputs[len(d.outputs)-1].output(), "does not count as a copy")
	if !hasWarned {
		d.fail(safeIsTrue, "vault add accepts an incomplete copy of %s without a warning", p)
	}
	d.must(os.RemoveAll(usual))
	d.sync()
	d.system("mv", interim, usual)
	d.do(d.source, "vault", "add", p.disk.label, usual)
	d.sync()
}

// syncElsewhere copies new work to a disk at another mount point, and then returns it to its usual one.
func (d *drill) syncElsewhere(p *place) {
	p.disk.plug(d.newDir("port"))
	d.work()
	d.do(d.source, "sync", "--to", p.disk.dir)
	d.attach(p)
	d.do(d.source, "sync", "--to", p.disk.dir)
}

// swapVault puts a copy that lacks the data in the place of a vault, while its appliance is off. No command prompts a check.
func (d *drill) swapVault() {
	p := d.placesOf(usbVault)[0]
	d.attach(p)
	d.sync()
	d.source.shutDown()
	usual := vaultIn(p.disk.dir)
	d.copyVault(p, usual+"-new")
	d.must(os.RemoveAll(usual + "-new/data"))
	d.must(os.RemoveAll(usual))
	d.must(os.Rename(usual+"-new", usual))
	d.switchOn(d.source)
	reportsHarm := func() bool {
		return slices.ContainsFunc(d.source.status().Warnings, func(w cause) bool { return w.Code == "vault.harmed" })
	}
	if !eventually(*patience, reportsHarm) {
		d.fail(safeIsTrue, "status does not report that %s has lost its data", p)
	}
	d.sync()
}

func (d *drill) replaceDisk(a *appliance, k *disk) {
	a.shutDown()
	k.replace()
	d.writeOffLosses()
	d.switchOn(a)
}

func (d *drill) replaceVault(p *place) {
	d.losePlace(p)
	d.addVault("green")
	edit := []string{"policy", "edit", firstVault}
	for _, vault := range d.placesOf(usbVault) {
		edit = append(edit, "--to", vault.disk.label)
	}
	d.do(d.source, edit...)
	d.do(d.source, "vault", "remove", p.disk.label)
}

func (d *drill) losePlace(p *place) {
	if !p.isUSB() {
		p.host.kill()
	}
	p.disk.destroy()
	d.places = slices.DeleteFunc(d.places, func(other *place) bool { return other == p })
	if d.absent == p {
		d.absent = nil
	}
	d.writeOffLosses()
}

// loseSource follows docs/recovery.md.
func (d *drill) loseSource() {
	d.source.destroy()
	d.writeOffLosses()
	d.replaceSource()
	d.live = d.source
	if len(d.placesOf(targetPool)) > 0 {
		d.do(d.source, "recover")
	}
	for _, p := range d.placesOf(usbPool) {
		d.do(d.source, "recover", "--from", p.disk.dir)
	}
	d.recoverVaults()
}

// replaceSource installs a successor, and gives it the USB disks and the replicas of the lost source.
func (d *drill) replaceSource() {
	lost := d.source
	d.installSuccessor()
	d.passReplicas(lost)
}

// recoverBeforePairing recovers from the vault alone. When the target joins, the policies act before the owner does.
func (d *drill) recoverBeforePairing() {
	lost := d.source
	lost.destroy()
	d.writeOffLosses()
	d.installSuccessor()
	d.live = d.source
	d.target().kill()
	vault := d.placesOf(usbVault)[0]
	d.attach(vault)
	d.do(d.source, "recover", "--from", vaultIn(vault.disk.dir))
	d.target().start()
	d.passReplicas(lost)
	d.do(d.source, "appliance", "trust", d.target().name)
	d.do(d.source, "sync") // its hint is the second recovery
	d.pastePrintedRestores()
}

func (d *drill) installSuccessor() {
	var usbPools []string
	for _, p := range d.placesOf(usbPool) {
		usbPools = append(usbPools, p.pool())
	}
	for _, p := range d.placesOf(targetPool) {
		d.need(p.host)
	}
	d.source = d.newAppliance("nas-new", usbPools...)
	for _, p := range d.placesOf(usbPool, usbVault) {
		p.disk.unplug()
		p.host = d.source
	}
	for _, p := range d.placesOf(usbPool) {
		d.attach(p)
	}
}

func (d *drill) passReplicas(lost *appliance) {
	for _, p := range d.placesOf(targetPool) {
		d.pair(p.host, d.source)
		d.do(p.host, "appliance", "replace", lost.name, d.source.name)
	}
}

func (d *drill) recoverVaults() {
	for _, p := range d.placesOf(usbVault) {
		d.attach(p)
		d.do(d.source, "recover", "--from", vaultIn(p.disk.dir))
		d.pastePrintedRestores() // while the disk is plugged in
		d.sync()
	}
}

// loseTarget removes the target from the mesh, and sets up a new one in the same way.
func (d *drill) loseTarget() {
	d.replaceHolder(d.placesOf(targetPool)[0], d.source)
	d.useNewTarget(d.source)
	d.recoverBystander()
	for _, end := range d.placesOf(relayEnd) {
		d.do(end.host, "pool", "allow", "tank", d.target().name)
	}
	d.sync()
}

// useNewTarget repeats the quick start if the policy has gone with the old target, as it does when a vault has all shares.
func (d *drill) useNewTarget(source *appliance) {
	if !strings.Contains(source.mustRun("policy", "list").stdout, "everything") {
		d.do(source, "protect", "--to", d.target().name)
	}
}

func (d *drill) loseRelayEnd() {
	lost := d.placesOf(relayEnd)[0]
	d.replaceHolder(lost, d.target())
	d.sync()
}

func (d *drill) replaceHolder(lost *place, sender *appliance) {
	d.losePlace(lost)
	d.do(sender, "appliance", "remove", lost.host.name)
	d.addHolder(lost.kind, sender, "nas-new")
	d.relayed = nil
}

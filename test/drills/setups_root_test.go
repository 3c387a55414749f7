//go:build root

package drills

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var setupScripts = map[setup]func(*drill){
	quickStart:    (*drill).setUpQuickStart,
	threeTwoOne:   (*drill).setUpThreeTwoOne,
	vaultDisk:     (*drill).setUpVaultDisk,
	btrfsDisk:     (*drill).setUpBtrfsDisk,
	rotatingDisks: (*drill).setUpRotatingDisks,
	relay:         (*drill).setUpRelay,
	rockstor:      (*drill).setUpRockstor,
	mutual:        (*drill).setUpMutual,
	namesakes:     (*drill).setUpNamesakes,
}

// firstVault names the first vault, and with it the policy for all vaults.
const firstVault = "red"

// setUpQuickStart follows README.md.
func (d *drill) setUpQuickStart() {
	d.installSource()
	d.addHolder(targetPool, d.source, "nas-b")
	d.source.mustRun("protect")
	d.source.mustRun("sync")
}

// setUpRockstor follows README.md on appliances with Rockstor's system disk, where the keys are in a subvolume.
func (d *drill) setUpRockstor() {
	d.onRockstor = true
	d.setUpQuickStart()
}

// setUpThreeTwoOne follows docs/concepts.md.
func (d *drill) setUpThreeTwoOne() {
	d.setUpQuickStart()
	d.protectToVault()
}

// setUpVaultDisk follows docs/reference/vaults.md.
func (d *drill) setUpVaultDisk() {
	d.installSource()
	d.protectToVault()
}

// setUpBtrfsDisk follows docs/getting-started.md for an owner without a second machine.
func (d *drill) setUpBtrfsDisk() {
	d.installSource("backup")
	p := d.addUSBDisk(usbPool, "backup")
	d.source.mustRun("protect", "--to", p.String())
	d.source.mustRun("sync")
}

// setUpRotatingDisks lets two vaults take turns, like those of docs/places.md.
func (d *drill) setUpRotatingDisks() {
	d.setUpVaultDisk()
	d.addVault("blue")
	d.source.mustRun("policy", "edit", firstVault, "--to", firstVault, "--to", "blue", "--away", "14d")
	d.source.mustRun("sync")
}

// setUpRelay follows docs/reference/policies.md.
func (d *drill) setUpRelay() {
	d.setUpQuickStart()
	d.relayNewReplicas(d.addHolder(relayEnd, d.target(), "nas-c"))
}

func (d *drill) installSource(usbPools ...string) {
	d.source = d.newAppliance("nas-a", usbPools...)
	d.live = d.source
	d.createSubvolumes("docs", "photos", "photos/raw")
}

// addHolder installs an appliance that receives from sender.
func (d *drill) addHolder(kind placeKind, sender *appliance, name string) *place {
	d.need(sender)
	a := d.newAppliance(name)
	d.pair(sender, a, "--receive-into", "tank")
	p := &place{kind: kind, host: a, disk: a.tank}
	d.places = append(d.places, p)
	return p
}

var inviteCode = regexp.MustCompile(`bm1-\w+`)

func (d *drill) pair(inviter, joiner *appliance, flags ...string) {
	code := inviteCode.FindString(inviter.mustRun("pair", "invite", "--no-wait").stdout)
	joiner.mustRun(append([]string{"pair", "join", code, "--at", inviter.address}, flags...)...)
	d.awaitContact()
}

func (d *drill) addPool(a *appliance, label string) *disk {
	a.shutDown()
	k := d.newDisk(label)
	k.plug(filepath.Join(a.config.Dir, label))
	if a.system != nil {
		k.giveTo(a.system)
	}
	a.config.Pools = append(a.config.Pools, label+"="+k.dir)
	d.switchOn(a)
	return k
}

func (d *drill) addUSBDisk(kind placeKind, label string) *place {
	p := &place{kind: kind, host: d.source, disk: d.newDisk(label)}
	d.places = append(d.places, p)
	d.attach(p)
	return p
}

func (d *drill) addVault(name string) {
	p := d.addUSBDisk(usbVault, name)
	d.source.mustRun("vault", "add", name, vaultIn(p.disk.dir), "--key-file", d.keyFile())
}

func (d *drill) protectToVault() {
	d.addVault(firstVault)
	d.source.mustRun("protect", "--to", firstVault, "--every", "1h")
	d.source.mustRun("sync")
}

// relayNewReplicas adds one task for each new share, because the manual has no policy for relays. It takes the parts along.
func (d *drill) relayNewReplicas(end *place) {
	for _, r := range d.target().replicas() {
		if !strings.Contains(r.Share, "/") && !slices.Contains(d.relayed, r.Share) {
			d.relayed = append(d.relayed, r.Share)
			d.do(d.target(), "task", "add", r.Address, "--to", end.host.name, "--pool", "tank", "--every", "5m")
		}
	}
}

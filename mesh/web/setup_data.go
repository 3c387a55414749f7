package web

import (
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
)

// data is the first step, which shows what there is to protect.
func (f setupFacts) data() setupStep {
	step := setupStep{Name: dataStep, Title: "Check your data", Icon: "folder", State: stepToDo}
	if !f.hasPool() && !f.hasShares() {
		step.Text = "This appliance has no pool, so it finds no data. Mount a btrfs file system that has a label; " +
			"it appears here within 30 seconds."
		step.Actions = []stepAction{{Label: "See the pools", URL: "/pools"}}
		return step
	}
	shares := f.shareNames()
	var sentences []string
	if len(shares) > 0 {
		sentences = append(sentences, "Found "+f.Count(int64(len(shares)), "share")+": "+someNames(shares)+".")
	}
	if slices.Contains(shares, btrfs.TopName) {
		sentences = append(sentences, btrfs.TopName+" has the files and plain folders at the top of a pool.")
	}
	step.State = stepDone
	if !f.hasShares() {
		step.State = stepNotNeeded
		sentences = append(sentences, "The pools have no shares or folders. This appliance can hold the copies of another one.")
	}
	step.Text = strings.Join(sentences, " ")
	return step
}

// shareNames lists the shares of this appliance, without their parts.
func (f setupFacts) shareNames() []string {
	var names []string
	for _, address := range sharecount.WithoutTask(f.status.Verdict) {
		_, name, _ := strings.Cut(address, ":")
		names = append(names, name)
	}
	for _, parts := range sharecount.Assessed(f.ownShares()) {
		names = append(names, parts[0].Share)
	}
	slices.Sort(names)
	return names
}

func (f setupFacts) hasPool() bool {
	return slices.ContainsFunc(f.status.Pools, func(p control.Pool) bool {
		return p.Self && p.State == control.PoolOpen && !model.IsVault(p.Name)
	})
}

func (f setupFacts) hasShares() bool {
	return len(f.status.Verdict.WithoutTask) > 0 || len(f.copying()) > 0
}

// onlyHoldsCopies reports whether this appliance has no data to protect, and is there for another one.
func (f setupFacts) onlyHoldsCopies() bool {
	return !f.hasShares() && len(f.others()) > 0
}

// hasCopy reports whether a share of this appliance, or one that it receives, has an intact copy.
func (f setupFacts) hasCopy() bool {
	return slices.ContainsFunc(f.status.Protection, func(p control.Protection) bool { return p.IntactCopies > 0 })
}

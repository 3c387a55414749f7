package ownersim

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
)

// intent is the oracle's record of the owner's wishes and decisions.
type intent struct {
	disorder string // the first mishap since the mesh was last in order

	spare     map[btrfs.UUID]bool        // shares that need no copy: restored or moved aside
	private   map[btrfs.UUID]bool        // restored shares that the owner has done nothing to replicate
	homes     map[btrfs.UUID][]replicaID // by share: the replicas that have to follow it
	protected map[btrfs.UUID]bool        // shares that were replicated, and that the owner has not stopped since
	vacated   map[btrfs.UUID]string      // the former paths of shares that made way for a promoted relative
	waived    map[int]bool               // families that the owner has excluded at some time

	condemned  map[btrfs.UUID]bool   // subvolumes that the owner deleted by name
	forsaken   map[int]int           // by family: the owner chose to leave the work up to this version
	guarded    map[content]bool      // the last snapshots before mass changes that nobody has acknowledged
	pinned     map[btrfs.UUID]string // the task or replica through which each snapshot was pinned
	promotions map[btrfs.UUID]volume // by share: the snapshot that it was promoted from
	sentInFull map[*node]bool        // sources on which the owner has requested a full run or a new task
	released   map[btrfs.UUID]bool   // origins that the owner no longer needs as a base
	relays     map[replicaID]bool    // the replicas for which the owner has added a relay
	exceptions map[string]bool       // the tasks to which the owner has given a retention of their own; see checkPreview
	placeRules map[string]bool       // the tasks to whose place the owner has given a retention
}

func newIntent() intent {
	return intent{
		spare: map[btrfs.UUID]bool{}, private: map[btrfs.UUID]bool{}, homes: map[btrfs.UUID][]replicaID{},
		protected: map[btrfs.UUID]bool{}, vacated: map[btrfs.UUID]string{}, waived: map[int]bool{},
		condemned: map[btrfs.UUID]bool{}, forsaken: map[int]int{}, guarded: map[content]bool{},
		pinned: map[btrfs.UUID]string{}, promotions: map[btrfs.UUID]volume{},
		sentInFull: map[*node]bool{}, released: map[btrfs.UUID]bool{}, relays: map[replicaID]bool{},
		exceptions: map[string]bool{}, placeRules: map[string]bool{},
	}
}

func (i *intent) inOrder() bool { return i.disorder == "" }

// disturb ends the order.
func (i *intent) disturb(reason string) {
	i.disorder = cmp.Or(i.disorder, reason)
	clear(i.homes)
}

// condemn notes that the owner deletes a subvolume, or loses its disk.
func (i *intent) condemn(v volume) {
	i.condemned[v.UUID] = true
	if !v.isShare() {
		delete(i.guarded, v.content)
	}
}

// forsake notes that the owner has chosen an older state over all present work of a family.
func (s *sim) forsake(family int) { s.forsaken[family] = s.serial }

// stopProtecting notes a command that may stop the replication of the shares of an appliance.
func (s *sim) stopProtecting(n *node) {
	clear(s.protected)
	for _, share := range s.disks.shares(n) {
		if s.disks.isNested(share) {
			s.waived[share.family] = true
		}
	}
}

// wanted returns the shares that must have a copy while the mesh is in order.
func (s *sim) wanted() volumes {
	return filter(s.disks, func(v volume) bool { return v.isShare() && !s.spare[v.UUID] && !v.on.excludes(v.Path) })
}

// homesInPools returns the replicas of a share that are not in a vault. A policy makes the tasks of a vault.
func (i *intent) homesInPools(share volume) []replicaID {
	return filter(i.homes[share.UUID], func(id replicaID) bool { return !id.isVault() })
}

// configuration holds the settings that the owner gave an appliance.
type configuration struct {
	policy   *policy                // the one named policyName
	tasks    map[string]taskSetting // by name
	grants   map[grantID]grant
	granted  map[grantID]bool // now or earlier
	accepted map[string]bool  // the appliances to which it may send
	draining map[string]bool  // by holder

	returning map[string]bool  // the appliances to which a failback may give a grant
	limited   map[grantID]bool // the grants that a failback has given

	open map[string]*openPool // by pool
}

func newConfiguration() configuration {
	return configuration{
		tasks: map[string]taskSetting{}, grants: map[grantID]grant{}, granted: map[grantID]bool{},
		accepted: map[string]bool{}, draining: map[string]bool{}, returning: map[string]bool{}, limited: map[grantID]bool{},
		open: map[string]*openPool{},
	}
}

// policyName is the name of the policy in the quick start.
const policyName = "everything"

type policy struct {
	copies  int64
	exclude []string
}

func (c *configuration) excludes(share string) bool {
	return c.policy != nil && slices.ContainsFunc(c.policy.exclude, func(name string) bool { return name == share || isInside(share, name) })
}

func (c *configuration) wantedCopies() int {
	if c.policy == nil {
		return 1
	}
	return int(c.policy.copies)
}

// taskSetting holds the options that the owner gave a task. Fields that were not given are zero.
type taskSetting struct {
	control.TaskSettings
	byHand bool // no policy may archive or change the task
}

// with returns the settings after an edit.
func (t taskSetting) with(given control.TaskSettings) taskSetting {
	t.EverySeconds = cmp.Or(given.EverySeconds, t.EverySeconds)
	t.KeepSource = cmp.Or(given.KeepSource, t.KeepSource)
	t.KeepTarget = cmp.Or(given.KeepTarget, t.KeepTarget)
	t.LimitBytesPerSecond = cmp.Or(given.LimitBytesPerSecond, t.LimitBytesPerSecond)
	return t
}

type grantID struct{ pool, source string }

// grant holds the limits of a grant.
type grant struct {
	quotaBytes     int64
	minKeepSeconds int64
}

func (g grant) minKeep() time.Duration { return time.Duration(g.minKeepSeconds) * time.Second }

// acceptGrantors notes that the owner has confirmed a policy, which lists the appliances that grant a pool.
func (s *sim) acceptGrantors(n *node) {
	for _, holder := range s.members() {
		if _, grants := holder.grants[grantID{Pool, n.Name()}]; grants {
			n.accepted[holder.Name()] = true
		}
	}
}

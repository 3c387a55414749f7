package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// maxPoolReads limits how often a pool is read while its subvolumes are being renamed.
const maxPoolReads = 3

// poolContents is a consistent view of the shares and tasks of one pool.
type poolContents struct {
	pool    *pools.Pool
	shares  []localShare
	outline sharetree.PoolOutline[localShare]
	tasks   []boundTask
	deleted map[btrfs.UUID]bool // shares that have moved to another appliance and no longer exist
}

// boundTask is a task that replicates a share, as its next run will leave it.
type boundTask struct {
	state.Task
	id     btrfs.UUID // of its share
	role   state.Role
	former []btrfs.UUID // see state.Share
}

// readPool reads a pool until no subvolume moves meanwhile. Half of a rollback would look like lost shares.
func (svc *Service) readPool(ctx context.Context, pool *pools.Pool, all []state.Task) (poolContents, error) {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return poolContents{}, err
	}
	table.Tasks = all // a dry run has changed them
	before, err := pool.Shares.Shares(ctx)
	if err != nil {
		return poolContents{}, err
	}
	for range maxPoolReads {
		bound, resolved := svc.bindTasks(ctx, pool, table, before)
		if !resolved {
			return svc.contentsOf(ctx, pool, before, bound)
		}
		after, err := pool.Shares.Shares(ctx)
		if err != nil {
			return poolContents{}, err
		}
		if slices.EqualFunc(before, after, func(a, b btrfs.Share) bool { return a.UUID == b.UUID && a.Name == b.Name }) {
			return svc.contentsOf(ctx, pool, after, bound)
		}
		before = after
	}
	return poolContents{}, errors.New("its subvolumes keep changing")
}

// bindTasks returns the tasks of the pool's shares. resolved reports whether it had to read the pool for that.
func (svc *Service) bindTasks(
	ctx context.Context, pool *pools.Pool, table shares.Table, listed []btrfs.Share,
) (bound []boundTask, resolved bool) {
	byName := make(map[string]btrfs.UUID, len(listed))
	for _, s := range listed {
		byName[s.Name] = s.UUID
	}
	for _, t := range table.Tasks {
		if t.Pool != pool.UUID || lifecycle.KindOf(t) != lifecycle.Replicate {
			continue
		}
		record := table.Of(t)
		b := boundTask{Task: t, id: record.ID, role: record.Role, former: record.Former}
		mayRun := t.Enabled || (lifecycle.PhaseOf(t) == task.Disabled && !t.Recovering)
		mayHaveMoved := byName[t.Share] != t.ShareUUID || record.Renamed.From != ""
		if mayRun && mayHaveMoved {
			resolved = true
			found, err := svc.Catalog.In(pool).Find(ctx, t)
			if err == nil && (t.Enabled || found.Relation.Continues()) { // its runs report an error
				b = b.following(found.Subvolume)
			}
		}
		bound = append(bound, b)
	}
	return bound, resolved
}

func (b boundTask) following(subvolume btrfs.Share) boundTask {
	if b.ShareUUID != subvolume.UUID {
		b.former = append([]btrfs.UUID{b.ShareUUID}, b.former...)
		b.role = shares.Live
	}
	b.ReplicaName = b.Replica()
	b.Share = subvolume.Name
	b.ShareUUID = subvolume.UUID
	return b
}

func (svc *Service) contentsOf(ctx context.Context, pool *pools.Pool, listed []btrfs.Share, bound []boundTask) (poolContents, error) {
	recovering := map[string]bool{} // shares that are about to get their old tasks back
	for _, t := range bound {
		recovering[t.Share] = recovering[t.Share] || (t.Recovering && lifecycle.PhaseOf(t.Task) == task.Disabled)
	}
	replicas, err := pool.Replicas.Replicas(ctx)
	if err != nil {
		return poolContents{}, fmt.Errorf("list replicas: %w", err)
	}
	promoted := map[btrfs.UUID]bool{}
	for _, r := range replicas {
		if r.Promoted != nil {
			promoted[r.Promoted.UUID] = true
		}
	}
	c := poolContents{pool: pool, tasks: bound, deleted: map[btrfs.UUID]bool{}}
	archives, err := archivesIn(ctx, pool, listed, bound)
	if err != nil {
		return poolContents{}, fmt.Errorf("list read-only subvolumes: %w", err)
	}
	listed = slices.Concat(listed, archives)
	slices.SortFunc(listed, func(a, b btrfs.Share) int { return cmp.Compare(a.Name, b.Name) })
	for _, s := range listed {
		if recovering[s.Name] {
			continue
		}
		restoration, _, err := svc.Catalog.In(pool).Restoration(s)
		if err != nil {
			return poolContents{}, fmt.Errorf("read the origin of %s: %w", s.Name, err)
		}
		local := localShare{
			Share: s, pool: pool, original: restoration.Of, promoted: promoted[s.UUID], live: restoration.Promoted || restoration.InPlace,
			hasKeys: svc.Keys.AreIn(pool, s), isState: svc.Keys.IsStateVolume(s.UUID),
		}
		if restoration.Promoted {
			local.id = restoration.ShareID()
		}
		c.shares = append(c.shares, local)
	}
	for _, t := range bound {
		if shares.HasMoved(t.role) {
			_, err := pool.Subvolume(t.ShareUUID)
			c.deleted[t.ShareUUID] = errors.Is(err, fs.ErrNotExist)
		}
	}
	c.outline = sharetree.InPool(c.shares, func(s localShare) string { return s.Name })
	return c, svc.markOwnFiles(ctx, c)
}

// parentOf returns the innermost share that contains name, or zero.
func (c poolContents) parentOf(name string) btrfs.UUID {
	if parent := c.outline.At(name).Parent(); parent != nil {
		return parent.Items[len(parent.Items)-1].UUID
	}
	return btrfs.UUID{}
}

func (c poolContents) describe(s btrfs.Share) placement.Share {
	return placement.Share{UUID: s.UUID, Parent: c.parentOf(s.Name), Pool: c.pool.UUID, Name: s.Name, PoolName: c.pool.Name, Path: s.Path}
}

func (c poolContents) describeShares(inv *inventory.Inventory, places []pools.View) []placement.Share {
	h := newHistory(c.tasks, inv)
	swaps := swapFiles()
	ids := map[btrfs.UUID]btrfs.UUID{}
	for _, t := range c.tasks {
		if t.Phase != task.Archived {
			ids[t.ShareUUID] = t.id
		}
	}
	var list []placement.Share
	for _, s := range c.shares {
		share := c.describe(s.Share)
		share.ID = cmp.Or(ids[s.UUID], s.id)
		share.IsClone = !s.MadeFrom.IsZero() || !s.original.IsZero()
		share.Swap = holdsAny(s.Share, swaps)
		for _, vault := range seq.Filter(places, func(v pools.View) bool { return v.StoredOn == share.Pool }) {
			share.VaultsBeside = append(share.VaultsBeside, vault.Name)
			if c.wouldCopy(s.Share, vault.Path) {
				share.VaultsInside = append(share.VaultsInside, vault.Name)
			}
		}
		share.System = s.System
		share.RockstorReplica = s.RockstorReplica && !c.hasTaskFor(s.Name) // Rockstor keeps replacing the subvolume
		share.HasKeys = s.hasKeys
		share.IsState = s.isState
		share.HasOwnFiles = s.hasOwnFiles
		share.ByProduct = h.byProduct(s)
		share.WasRestored = !s.original.IsZero() || s.promoted
		share.Original = h.names[s.original]
		if share.ByProduct == placement.MovedAside {
			share.ID = cmp.Or(ids[s.UUID], shares.IDAside(s.UUID))
		}
		for _, held := range inv.CopiesOf(s.UUID) {
			if held.State == inventory.Intact {
				share.CopiesIn = append(share.CopiesIn, held.ID.Pool)
			}
		}
		list = append(list, share)
	}
	return list
}

// wouldCopy reports whether the snapshots of s would have the vault in a directory.
func (c poolContents) wouldCopy(s btrfs.Share, vault string) bool {
	if s.Path == "" || !nesting.Contains(s.Path, vault) {
		return false
	}
	rel := strings.TrimPrefix(vault, s.Path+"/")
	isTrimmed := !strings.Contains(rel, "/") || !c.parentOf(rel).IsZero()
	return !s.Top || !isTrimmed
}

func (c poolContents) hasTaskFor(name string) bool {
	return slices.ContainsFunc(c.tasks, func(t boundTask) bool { return t.Share == name && t.Phase != task.Archived })
}

// swapFiles returns the paths of the active swap areas.
func swapFiles() (paths []string) {
	table, _ := os.ReadFile("/proc/swaps") // missing if the kernel cannot swap
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[1] == "file" {
			paths = append(paths, strings.ReplaceAll(fields[0], `\040`, " "))
		}
	}
	return paths
}

// holdsAny reports whether one of the files is in the subvolume s, which has a device number of its own.
func holdsAny(s btrfs.Share, files []string) bool {
	return slices.ContainsFunc(files, func(file string) bool {
		var ofShare, ofFile syscall.Stat_t
		return syscall.Stat(s.Path, &ofShare) == nil && syscall.Stat(file, &ofFile) == nil && ofShare.Dev == ofFile.Dev
	})
}

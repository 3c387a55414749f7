package vaultpool

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/ignore"
	"btrmesh/vault/backup"
	"btrmesh/vault/format"
)

// recordVersion is the format version of a record and of the files in snapshotsDir. Fields may be added without raising it.
const recordVersion = 1

// filteredVersion is that of a snapshot that leaves files out. A reader that ignored the filter would take it for whole.
const filteredVersion = 2

// binVersion is that of a bin, which a reader must not take for a snapshot of its share.
const binVersion = 3

func isKnownVersion(version int) bool { return recordVersion <= version && version <= binVersion }

// record is what btrmesh adds to a snapshot file of the repository. One of its pointers is set.
type record struct {
	Version  int       `json:"version"`
	Snapshot *facts    `json:"snapshot,omitempty"`
	Manifest *manifest `json:"manifest,omitempty"`
}

// facts describes a snapshot of a share in a vault. It changes only if restic changes the content.
type facts struct {
	receive.Sidecar
	Local     btrfs.UUID `json:"local"`     // identifies this copy, as the UUID of a subvolume does in a pool
	Subvolume btrfs.UUID `json:"subvolume"` // the local snapshot that was read
	Path      string     `json:"path"`      // of the share's root in the repository's tree

	Tree       format.ID  `json:"tree,omitzero"`        // that these facts describe; may be zero, see upgrade.go
	EditedFrom btrfs.UUID `json:"edited_from,omitzero"` // the origin that it had before restic changed its tree
	Inferred   bool       `json:"inferred,omitempty"`   // restic has dropped its record

	Ignored ignore.Filter `json:"ignored,omitzero"` // as in the provenance
	BinDay  time.Time     `json:"bin_day,omitzero"` // see receive.Bin; zero unless it is one
}

func (f facts) version() int {
	switch {
	case f.isBin():
		return binVersion
	case f.Ignored.IsZero():
		return recordVersion
	}
	return filteredVersion
}

// snapshot is the appliance's own record of a snapshot in a vault. Comparing the two reveals a loss or a rollback.
type snapshot struct {
	Version int       `json:"version"`
	Facts   facts     `json:"facts"`
	File    format.ID `json:"file"`
	Tree    format.ID `json:"tree"`
	// Spares are further files that restic has made from this snapshot. They are deleted with it.
	Spares []format.ID `json:"spares,omitempty"`

	Presence presence          `json:"presence,omitempty"`
	Differs  bool              `json:"differs,omitempty"` // verification found that it is unlike its source
	Notes    map[string][]byte `json:"notes,omitempty"`   // of the catalog and the guard
}

// presence says whether the file of a snapshot is in the vault.
type presence string

const (
	present  presence = ""
	missing  presence = "missing"  // it has disappeared; the next check tries to put it back
	deleting presence = "deleting" // it is being deleted
)

func (s snapshot) files() []format.ID { return append(slices.Clip(s.Spares), s.File) }

func (s snapshot) trees() backup.Parent {
	return backup.Parent{Root: s.Tree, Path: s.Facts.Path, Subvolume: s.Facts.Subvolume, Ignored: s.Facts.Ignored}
}

func (s snapshot) received() receive.Received {
	return receive.Received{Sidecar: s.Facts.Sidecar, Dir: btrfs.SnapshotName(s.Facts.Taken), UUID: s.Facts.Local, ReadOnly: true}
}

func (v *Vault) snapshotPath(local btrfs.UUID) string {
	return filepath.Join(v.dir, snapshotsDir, local.String())
}

// loadSnapshots reads the local record. The next session replaces an entry that cannot be read with the vault's.
func (v *Vault) loadSnapshots() error {
	files, err := readDir(filepath.Join(v.dir, snapshotsDir))
	if err != nil {
		return err
	}
	for name, content := range files {
		var s snapshot
		if err := json.Unmarshal(content, &s); err != nil || !isKnownVersion(s.Version) {
			v.set.Log.Warn("record of a snapshot not read", "vault", v.name, "file", name, "version", s.Version, "err", err)
			continue
		}
		v.snapshots[s.Facts.Local] = s
	}
	return nil
}

func (v *Vault) snapshot(local btrfs.UUID) (snapshot, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	s, found := v.snapshots[local]
	return s, found
}

// presentSnapshot returns a snapshot that can be read.
func (v *Vault) presentSnapshot(local btrfs.UUID) (snapshot, error) {
	s, found := v.snapshot(local)
	if !found || s.Presence != present {
		return snapshot{}, fmt.Errorf("vault %s: %w", v.name, ErrNoSnapshot)
	}
	return s, nil
}

func (v *Vault) allSnapshots() []snapshot {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Collect(maps.Values(v.snapshots))
}

// addSnapshot records a snapshot, unless it is known or has been deleted.
func (v *Vault) addSnapshot(s snapshot) error {
	defer v.takeTurn()()
	if _, isKnown := v.snapshot(s.Facts.Local); isKnown || v.isIgnored(s.File) {
		return nil
	}
	return v.putSnapshot(s)
}

// changeSnapshot changes the record of a snapshot, if there is one.
func (v *Vault) changeSnapshot(local btrfs.UUID, change func(*snapshot)) error {
	defer v.takeTurn()()
	s, found := v.snapshot(local)
	if !found {
		return nil
	}
	s.Notes = maps.Clone(s.Notes)
	change(&s)
	return v.putSnapshot(s)
}

// putSnapshot stores the record of a snapshot. The caller has the turn.
func (v *Vault) putSnapshot(s snapshot) error {
	s.Version = s.Facts.version()
	if err := v.whileOpen(func() error { return writeJSON(v.snapshotPath(s.Facts.Local), s) }); err != nil {
		return fmt.Errorf("record a snapshot of vault %s: %w", v.name, err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.snapshots[s.Facts.Local] = s
	v.replicas = replicaList{}
	return nil
}

// dropSnapshot removes the record of a snapshot whose file is gone.
func (v *Vault) dropSnapshot(s snapshot) error {
	defer v.takeTurn()()
	if err := removeFile(v.snapshotPath(s.Facts.Local)); err != nil {
		return fmt.Errorf("forget a snapshot of vault %s: %w", v.name, err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.snapshots, s.Facts.Local)
	for _, file := range s.files() {
		v.ignored[file] = true // a listing that began earlier still has it
	}
	v.replicas = replicaList{}
	return nil
}

func (v *Vault) isIgnored(file format.ID) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.ignored[file]
}

func (v *Vault) ignore(file format.ID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.ignored[file] = true
}

// replicaList caches the snapshots by replica. The zero value is out of date.
type replicaList struct {
	all       []receive.Replica // sorted by share
	isCurrent bool
}

// Replicas returns the replicas, sorted by share. All belong to this appliance, even if another wrote them. The caller
// must not modify their snapshots.
func (v *Vault) Replicas() []receive.Replica {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.replicas.isCurrent {
		v.replicas = replicaList{all: v.groupSnapshots(), isCurrent: true}
	}
	return slices.Clone(v.replicas.all)
}

// groupSnapshots builds the list of replicas. The caller holds v.mu.
func (v *Vault) groupSnapshots() []receive.Replica {
	standIns := standInsAmong(v.snapshots)
	byShare := map[string][]receive.Received{}
	for _, s := range v.snapshots {
		if s.Presence == present && !s.Facts.isBin() {
			s.Facts.Provenance = standIns.provenanceOf(s.Facts)
			byShare[s.Facts.Share] = append(byShare[s.Facts.Share], s.received())
		}
	}
	var replicas []receive.Replica
	for _, share := range slices.Sorted(maps.Keys(byShare)) {
		snapshots := slices.Clip(byShare[share])
		slices.SortFunc(snapshots, func(a, b receive.Received) int {
			return cmp.Or(a.Received.Compare(b.Received), cmp.Compare(a.Dir, b.Dir))
		})
		replicas = append(replicas, receive.Replica{
			Source: v.set.Me.String(), SourceName: snapshots[len(snapshots)-1].SourceName, Share: share, Snapshots: snapshots,
		})
	}
	return replicas
}

// Replica returns the replica with a key, or false.
func (v *Vault) Replica(key string) (receive.Replica, bool) {
	all := v.Replicas()
	i, found := slices.BinarySearchFunc(all, key, func(r receive.Replica, key string) int { return cmp.Compare(r.Share, key) })
	if !found {
		return receive.Replica{}, false
	}
	return all[i], true
}

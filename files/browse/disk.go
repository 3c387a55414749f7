package browse

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// Disk is a pool that is read without a daemon or state. Nothing is written to it, so it may be
// mounted read-only.
type Disk struct {
	Pool     *btrfs.Pool
	Replicas []receive.Replica

	claims []NameClaim
	bins   map[string][]receive.Bin // by the path of their replica
	target *receive.Target
}

// OpenDisk lists the replicas in the pool at dir, and reports unreadable ones with
// problem.NoteSilence. It needs root. The caller must call Close.
func OpenDisk(ctx context.Context, dir string) (*Disk, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	pool, err := btrfs.OpenPool(dir)
	if err != nil {
		return nil, explainDisk(dir, err)
	}
	target := receive.NewTarget(pool, slog.New(slog.DiscardHandler))
	replicas, err := target.Replicas(ctx)
	if len(replicas) == 0 {
		return nil, explainDisk(dir, errors.Join(err, pool.Close()))
	}
	if err != nil {
		reason := fmt.Sprintf("some replicas were not searched: %v", err)
		problem.NoteSilence(ctx, problem.Silence{Appliance: string(OnDisk), Pool: dir, Reason: phrase.Of(reason)})
	}
	claims, err := readClaims(pool, replicas)
	if err != nil {
		reason := fmt.Sprintf("a renamed share may appear under its former name: %v", err)
		problem.NoteSilence(ctx, problem.Silence{Appliance: string(OnDisk), Pool: dir, Reason: phrase.Of(reason)})
	}
	bins := map[string][]receive.Bin{}
	for _, r := range replicas {
		if bins[r.Path], err = target.Bins(ctx, r); err != nil {
			problem.NoteSilence(ctx, problem.Silence{Appliance: string(OnDisk), Pool: dir, Reason: phrase.Cause(err)})
		}
	}
	return &Disk{Pool: pool, Replicas: replicas, claims: claims, bins: bins, target: target}, nil
}

// pinsOf returns the pins in the record of a snapshot.
func pinsOf(pool *btrfs.Pool, snapshot btrfs.UUID) ([]model.Pin, error) {
	content, err := pool.ReadRecord(snapshot.String())
	if err != nil || content == nil {
		return nil, err
	}
	var record struct {
		Pins []model.Pin `json:"pins"`
	}
	if err := json.Unmarshal(content, &record); err != nil {
		return nil, fmt.Errorf("read the record of snapshot %s: %w", snapshot, err)
	}
	return record.Pins, nil
}

// alarms implements Backup.Alarms.
func (d *Disk) alarms(r receive.Replica) ([]model.Alarm, error) {
	content, readErr := d.Pool.ReadMeta(receive.PinsFile)
	unrecorded, parseErr := receive.ParsePinsFile(d.Pool.Path(), content)
	errs := []error{readErr, parseErr}
	history := d.Records(r)
	for i, s := range history {
		pins, err := pinsOf(d.Pool, s.Local)
		history[i].Pins = slices.Concat(pins, unrecorded[s.Local])
		errs = append(errs, err)
	}
	return model.Alarms(history), errors.Join(errs...)
}

// explainDisk says why dir yields no replicas. err is nil if it has none.
func explainDisk(dir string, err error) error {
	switch foreign, isForeign := errors.AsType[*btrfs.ForeignError](err); {
	case isForeign:
		return fail.NotBtrfs(dir, foreign.Type, nil)
	case errors.Is(err, fs.ErrPermission):
		return fail.DiskNeedsRoot(dir)
	case err == nil, errors.Is(err, fs.ErrNotExist):
		return problem.Errorf(problem.CodeReplicaNotFound, "there are no replicas at %s.", dir).
			Fact("give the mount point of the pool, which contains %s", btrfs.DirName)
	}
	return err
}

// Close releases the disk.
func (d *Disk) Close() error { return d.Pool.Close() }

// Backup returns d as a Backup, whose Close closes d.
func (d *Disk) Backup() *Backup {
	b := &Backup{Kind: OnDisk, Location: d.Pool.Path(), Replicas: d.Replicas, Claims: d.claims, Close: d.Close}
	b.Store = func(r receive.Replica) Store {
		store := &Local{Open: d.Pool.OpenUUID}
		for i, record := range d.Records(r) {
			store.AddReceived(r.Snapshots[i], record)
		}
		return WithBins(store, &LocalBins{Owner: r.Path, Bins: d.bins[r.Path], Open: d.Pool.OpenUUID})
	}
	b.Alarms = d.alarms
	return b
}

// NestingPath returns the name that determines which other replicas r is nested in.
func NestingPath(r receive.Replica, name ShareName) string {
	if name.Present != r.Share {
		return name.Present
	}
	return cmp.Or(r.Snapshots[len(r.Snapshots)-1].SetPath, r.Share)
}

// SubvolumesOf returns the subvolumes that the snapshots of r were taken of.
func SubvolumesOf(r receive.Replica) []btrfs.UUID {
	var shares []btrfs.UUID
	for _, s := range r.Snapshots {
		if !slices.Contains(shares, s.ShareUUID) {
			shares = append(shares, s.ShareUUID)
		}
	}
	return shares
}

// damageNote names the note in which verification marks a snapshot.
const damageNote = "damage"

// Records reads what the disk says about the snapshots of a replica. The result corresponds to r.Snapshots.
func (d *Disk) Records(r receive.Replica) []model.Snapshot {
	var records []model.Snapshot
	marks := map[btrfs.UUID]model.Damage{} // by origin
	for _, s := range r.Snapshots {
		record := model.Snapshot{Origin: s.Snapshot, Local: s.UUID, Share: s.ShareUUID, Name: s.Dir, Taken: s.Taken, Problem: s.Problem}
		record.Damage = d.markOf(r, s, marks[s.Parent])
		marks[s.Snapshot] = record.Damage
		provenance, err := model.ParseProvenance(s.Provenance)
		switch {
		case s.Problem != "":
		case err != nil:
			record.Problem = err.Error()
		default:
			record.Provenance = provenance
			record.Condition = record.Damage.Condition()
		}
		records = append(records, record)
	}
	return records
}

// markOf reads the mark of a snapshot. One that was never examined shares the extents of its parent.
func (d *Disk) markOf(r receive.Replica, s receive.Received, parent model.Damage) model.Damage {
	unknown := model.Damage{Suspected: true, More: true} // the mark may have named damage
	note, err := d.target.ReadNote(r, s, damageNote)
	if err != nil {
		return unknown
	}
	if note == nil {
		return model.Damage{Suspected: parent.Condition() != model.Intact, Files: parent.Files, More: parent.More}
	}
	var mark model.Damage
	if err := json.Unmarshal(note, &mark); err != nil {
		return unknown
	}
	return mark
}

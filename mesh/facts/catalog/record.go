package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// recordVersion is the format version of a record. Fields may be added without raising it.
const recordVersion = 1

// filteredVersion is that of an unfinished reversion to a filtered snapshot. A reader that ignored the filter would delete
// the ignored files.
const filteredVersion = 2

// longFilterVersion is like filteredVersion for a long list of patterns, which is packed.
const longFilterVersion = 3

// record is the content of a file in .btrmesh/records. Its name says which fields it has.
type record struct {
	Version int `json:"version"`

	// A snapshot's record is named after its local UUID. A received snapshot has one only while it is
	// pinned, because snapshot.json and the damage note hold the other facts.
	Pins       []model.Pin       `json:"pins,omitempty"`
	Provenance *model.Provenance `json:"provenance,omitempty"`
	Original   *original         `json:"original,omitempty"`
	Review     *model.Review     `json:"review,omitempty"`

	Restoration *model.Restoration `json:"restoration,omitempty"` // see restoredPrefix
	Settled     *model.Fork        `json:"settled,omitempty"`     // see settledPrefix
	Reversion   *model.Reversion   `json:"reversion,omitempty"`   // see reversionPrefix
	Guard       model.GuardSetting `json:"guard,omitzero"`        // see guardPrefix

	Timeline    timeline         `json:"timeline,omitzero"`      // see timelinePrefix
	SettledTips []model.Position `json:"settled_tips,omitempty"` // beside Settled, whose sequence is ambiguous on a cloned disk

	Acknowledged model.Point   `json:"acknowledged,omitzero"` // beside Guard; see NoteAcknowledged
	Routine      model.Routine `json:"routine,omitempty"`     // beside Guard
	Label        model.Label   `json:"label,omitzero"`        // see model.LabelRecord
	Thinned      model.Thinned `json:"thinned,omitzero"`      // beside Label

	Countdown model.Countdown `json:"countdown,omitzero"` // see countdownPrefix

	// FolderReversion is apart from Reversion, which is resumed or undone for the whole share.
	FolderReversion *model.Reversion `json:"folder_reversion,omitempty"` // see folderPrefix

	err error // why it cannot be read
}

// original identifies the received snapshot of which a source snapshot is a copy.
type original struct {
	Share   btrfs.UUID   `json:"share"`
	Lineage btrfs.UUID   `json:"lineage"`
	Damage  model.Damage `json:"damage,omitzero"`
}

// Prefixes of the records that are not those of a snapshot. An identifier follows.
const (
	restoredPrefix  = "restored-"  // describes this restored share
	settledPrefix   = "settled-"   // the owner has given up the abandoned snapshots of this subvolume
	reversionPrefix = "reverted-"  // the last reversion of this share, finished or not
	folderPrefix    = "folder-"    // the same for one folder of a share; see storeReversion
	timelinePrefix  = "timeline-"  // the epochs of this subvolume
	countdownPrefix = "countdown-" // the days for which the deleted files of this source have been kept
	guardPrefix     = "guard-"     // the guard setting of a replica; see guardRecordName
)

func (r record) version() int {
	reversion := cmp.Or(r.Reversion, r.FolderReversion)
	isFiltered := func(part model.RevertedPart) bool { return !part.Ignored.IsZero() }
	if reversion != nil && !reversion.Finished && reversion.HasLongPatterns() {
		return longFilterVersion
	}
	if reversion != nil && !reversion.Finished && slices.ContainsFunc(reversion.Parts, isFiltered) {
		return filteredVersion
	}
	return recordVersion
}

func (r record) isEmpty() bool {
	describesSnapshot := len(r.Pins) > 0 || r.Review != nil || r.Provenance != nil
	describesShare := r.Restoration != nil || r.Settled != nil || r.Reversion != nil || r.FolderReversion != nil
	describesReplica := r.answers() != Answers{} || r.Label != model.Label{} || !r.Thinned.At.IsZero()
	return !describesSnapshot && !describesShare && !describesReplica && len(r.Timeline.Epochs) == 0 && r.Countdown.AsOf.IsZero()
}

// records holds the records of a pool by name. It is immutable.
type records map[string]record

func (all records) of(snapshot btrfs.UUID) record { return all[snapshot.String()] }

// records returns all records of the pool.
func (p *Pool) records() (records, error) {
	if known := p.cache.records.Load(); known != nil {
		return *known, nil
	}
	defer p.takeTurn()()
	return p.loadRecords()
}

// loadRecords is like records, for a caller that has the turn.
func (p *Pool) loadRecords() (records, error) {
	if known := p.cache.records.Load(); known != nil {
		return *known, nil
	}
	names, err := p.disk.RecordNames()
	if err != nil {
		return nil, err
	}
	all := make(records, len(names))
	for _, name := range names {
		if all[name], err = p.readRecord(name); err != nil {
			return nil, err
		}
	}
	p.cache.records.Store(&all)
	return all, nil
}

// readRecord reads a record from the disk. One that cannot be understood has err set.
func (p *Pool) readRecord(name string) (record, error) {
	content, err := p.disk.ReadRecord(name)
	if err != nil {
		return record{}, err
	}
	if content == nil {
		return record{}, nil
	}
	var r record
	r.err = json.Unmarshal(content, &r)
	if r.err == nil && (r.Version < recordVersion || r.Version > longFilterVersion) {
		r.err = fmt.Errorf("its version is %d, want %d", r.Version, recordVersion)
	}
	if r.err != nil {
		return record{err: r.err}, nil //nolint:nilerr // it protects this snapshot and must not affect the others
	}
	return r, nil
}

// changeRecord changes one record. It replaces a record that cannot be understood.
func (p *Pool) changeRecord(name string, durable bool, change func(*record)) error {
	defer p.takeTurn()()
	all, err := p.loadRecords()
	if err != nil {
		return err
	}
	r := all[name]
	change(&r)
	return p.putRecord(name, r, durable)
}

// putRecord stores or, if it is empty, removes a record. The caller has the turn and has loaded the records.
func (p *Pool) putRecord(name string, r record, durable bool) error {
	all := maps.Clone(*p.cache.records.Load())
	r.Version = r.version()
	r.err = nil
	if err := p.storeRecord(name, r, durable); err != nil {
		p.cache.records.Store(nil) // the disk may have either version
		return err
	}
	all[name] = r
	if r.isEmpty() {
		delete(all, name)
	}
	p.cache.records.Store(&all)
	return nil
}

func (p *Pool) storeRecord(name string, r record, durable bool) error {
	if r.isEmpty() {
		return p.disk.RemoveRecord(name, durable)
	}
	content, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode record %s: %w", name, err)
	}
	return p.disk.WriteRecord(name, content, durable)
}

// forget removes what is known about a snapshot, unless it still exists.
func (p *Pool) forget(snapshot btrfs.UUID) error {
	_, err := p.disk.Subvolume(snapshot)
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	p.cache.forgetReceived(snapshot)
	all, err := p.records()
	if err != nil {
		return err
	}
	if _, hasRecord := all[snapshot.String()]; !hasRecord {
		return nil
	}
	return p.changeRecord(snapshot.String(), false, func(r *record) { *r = record{} })
}

// sweepRecords removes the records of the snapshots and shares that a crash or a user deleted.
func (p *Pool) sweepRecords() error {
	all, err := p.records()
	if err != nil {
		return err
	}
	for name := range all {
		if err := p.sweepTimeline(name); err != nil {
			return err
		}
		snapshot, notASnapshot := btrfs.ParseUUID(name)
		if notASnapshot != nil {
			continue
		}
		if err := p.forget(snapshot); err != nil {
			return err
		}
	}
	return nil
}

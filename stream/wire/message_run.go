package wire

import (
	"errors"
	"time"

	"btrmesh/btrfs"
)

// MaxHeld limits the snapshots one Have may name. A list of this length may omit
// older snapshots that the target still holds.
const MaxHeld = 448

// MaxOpen limits the open runs one offer asks about.
const MaxOpen = 64

// MaxPins limits one page of Pins, so that an offer fits into a frame.
const MaxPins = 192

// MaxRelatives limits the snapshots of other shares that one offer may name.
const MaxRelatives = 32

// MaxKnown limits the candidate bases that one offer may name. A source with more
// cancels the conversation and names the next ones in a new offer.
const MaxKnown = 64

// MaxPartial limits the checkpoints one Have may name.
const MaxPartial = 4

// MaxOwn limits the source snapshots of the target itself that one Have may name.
const MaxOwn = 256

// Offer names the replica that the source wants to update (source → target, <= 3 KiB). The source
// chooses the data to send after it receives Have.
type Offer struct {
	Task      string     `cbor:"1,keyasint"`
	Run       uint64     `cbor:"2,keyasint"`
	Every     uint32     `cbor:"3,keyasint"` // seconds between runs, 0: by hand
	Keep      string     `cbor:"4,keyasint"` // retention asked for on the target
	Share     string     `cbor:"5,keyasint"`
	ShareUUID btrfs.UUID `cbor:"6,keyasint"`
	Pool      string     `cbor:"7,keyasint"`  // on the target
	Full      bool       `cbor:"12,keyasint"` // the operator requested a full send of an existing replica
	Open      []uint64   `cbor:"13,keyasint"` // earlier runs of the task whose end the source does not know, <= 64

	// Known lists snapshots of the share that other tools keep on the source, newest first, <= 64. If
	// the target has one of them, the first run can be incremental.
	Known []btrfs.UUID `cbor:"14,keyasint,omitempty"`

	VerifySeconds uint32 `cbor:"15,keyasint,omitempty"` // how often the target should compare the replica; 0: never
	Called        string `cbor:"17,keyasint,omitempty"` // the share's current name, if it differs from Share

	// Lineage is the subvolume that the share descends from; zero: ShareUUID.
	Lineage btrfs.UUID `cbor:"18,keyasint,omitzero"`

	// FullKeep replaces Keep if it is set. Only 1.3.0 sends it, for a policy with a yearly rule.
	FullKeep string `cbor:"19,keyasint,omitempty"`

	// Set and SetPath are as in receive.Subject.
	Set     btrfs.UUID `cbor:"20,keyasint,omitzero"`
	SetPath string     `cbor:"21,keyasint,omitempty"`

	// Ends is the last promotion of the replica from which the source has taken its share back, in place.
	Ends Promotion `cbor:"22,keyasint,omitzero"`

	// Relatives lists snapshots of other shares that have data in common with this one, <= 32. A first copy can
	// build on one that the source has sent to the same pool.
	Relatives []btrfs.UUID `cbor:"60,keyasint,omitempty"`

	Pins Pins `cbor:"65,keyasint,omitzero"` // zero from release 1.3.0

	Token Bytes16 `cbor:"16,keyasint"` // random session ID for data connections, set by Endpoint.Offer
}

// Pins states the present pins of a share (source → target). An offer has the first page, and MorePins asks for the next.
type Pins struct {
	Pool     btrfs.UUID `cbor:"1,keyasint"`           // of the source
	List     []Pin      `cbor:"2,keyasint,omitempty"` // newest snapshot first, <= MaxPins in a frame
	Complete bool       `cbor:"3,keyasint,omitempty"` // a snapshot that no page lists has no pin
	More     bool       `cbor:"4,keyasint,omitempty"` // another page follows
}

// MorePins asks for the next page of Pins (target → source), before Have.
type MorePins struct{}

// Pin asks the target to keep a snapshot.
type Pin struct {
	Snapshot btrfs.UUID `cbor:"1,keyasint"`
	Note     string     `cbor:"2,keyasint,omitempty"`
	Seconds  uint32     `cbor:"3,keyasint,omitempty"` // until it expires; 0: never
}

// Promotion identifies one promotion of a replica.
type Promotion struct {
	Share    btrfs.UUID `cbor:"1,keyasint"` // the live subvolume on the target
	Snapshot btrfs.UUID `cbor:"2,keyasint"` // the snapshot that it started from, by its UUID on the source
}

// Have answers an offer: target → source, <= 60 KiB.
type Have struct {
	Snapshots     []Held `cbor:"1,keyasint"` // newest first, <= 448
	FreeBytes     uint64 `cbor:"2,keyasint"`
	ReserveBytes  uint64 `cbor:"3,keyasint"` // of FreeBytes, kept free
	StreamVersion uint32 `cbor:"4,keyasint"` // the highest send stream the target applies
	ReplicaPath   string `cbor:"5,keyasint"`

	Ended []Ended `cbor:"6,keyasint"` // outcomes of the runs in Offer.Open; unknown runs are omitted

	Partial []Partial `cbor:"8,keyasint"` // partly received snapshots, <= 4

	// Own lists the snapshots that the target itself replicates to the source, which make a failback
	// incremental, and the snapshots in Offer.Known that it has. Newest first, <= 256.
	Own []btrfs.UUID `cbor:"9,keyasint,omitempty"`

	Clones   bool `cbor:"10,keyasint,omitempty"`  // the target understands Begin.CloneSource
	Thins    bool `cbor:"150,keyasint,omitempty"` // the target understands Begin.Thin
	HasQuota bool `cbor:"151,keyasint,omitempty"` // the grant may allow less than FreeBytes
	Flags    bool `cbor:"153,keyasint,omitempty"` // the target understands btrfs.SavedFlagsXattr
	Inserts  bool `cbor:"160,keyasint,omitempty"` // the target understands Begin.Before and Begin.Bin

	NoChecksums bool `cbor:"173,keyasint,omitempty"` // the pool cannot tell whether the data of a parent is damaged

	Keep string `cbor:"70,keyasint,omitempty"` // the retention that the replica has had so far; empty if unknown

	// Relatives lists the snapshots in Offer.Relatives that may be Begin.Parent or Begin.CloneSource. It is empty
	// unless Snapshots is.
	Relatives []btrfs.UUID `cbor:"60,keyasint,omitempty"`
}

// Partial is a partly received snapshot that the target can resume.
type Partial struct {
	Snapshot btrfs.UUID `cbor:"1,keyasint"` // on the source
	CTransID uint64     `cbor:"2,keyasint"` // of Snapshot
	Parent   btrfs.UUID `cbor:"3,keyasint"` // on the source; zero: a full stream
	At       string     `cbor:"4,keyasint"` // resume position, opaque to the transport
}

// Outcome is how a run ended on the target.
type Outcome uint8

// The outcomes. An unrecognized value means that the outcome is unknown.
const (
	EndedOK        Outcome = 1 // committed
	EndedFailed    Outcome = 3
	EndedCancelled Outcome = 4
	EndedPaused    Outcome = 5 // the next run resumes the transfer
)

// Ended is the result of a run according to the target's history.
type Ended struct {
	Run       uint64  `cbor:"1,keyasint"`
	Outcome   Outcome `cbor:"2,keyasint"`
	DataBytes int64   `cbor:"3,keyasint"` // received on data connections; a crashed source has lost its count
}

// Held is one committed snapshot of the replica. Run, Received and Bytes let
// the source settle a run whose acknowledgement was lost.
type Held struct {
	UUID     btrfs.UUID `cbor:"1,keyasint"` // of the snapshot on the source
	CTransID uint64     `cbor:"2,keyasint"` // of the snapshot on the source
	Taken    time.Time  `cbor:"3,keyasint"`
	Run      uint64     `cbor:"4,keyasint"`
	Received time.Time  `cbor:"5,keyasint"`
	Bytes    int64      `cbor:"6,keyasint"` // of the raw stream

	// Damaged means that verification found damage that the target's copy may share.
	Damaged bool `cbor:"70,keyasint,omitzero"`
}

// Begin describes the stream that follows on the data connections (source → target, <= 59 KiB). If
// the replica is up to date, no stream follows and Snapshot is the newest common snapshot.
type Begin struct {
	Parent        btrfs.UUID `cbor:"1,keyasint"` // on the source; zero: a full send
	EstimateBytes int64      `cbor:"2,keyasint"` // of the raw stream; 0: unknown
	StreamVersion uint32     `cbor:"3,keyasint"`
	Compressed    bool       `cbor:"4,keyasint"` // the stream carries encoded extents
	From          string     `cbor:"5,keyasint"` // Partial.At when resuming, otherwise empty
	Snapshot      btrfs.UUID `cbor:"6,keyasint"` // on the source
	CTransID      uint64     `cbor:"7,keyasint"` // of Snapshot
	Taken         time.Time  `cbor:"8,keyasint"`
	Unchanged     bool       `cbor:"9,keyasint"`            // there is nothing to send
	AsOf          time.Time  `cbor:"10,keyasint,omitzero"`  // when Snapshot was last current; zero means Taken
	ParentIsCopy  bool       `cbor:"11,keyasint,omitempty"` // as in receive.Spec
	Delta         bool       `cbor:"90,keyasint,omitzero"`  // as in receive.Spec

	Provenance string `cbor:"12,keyasint,omitempty"` // as in receive.Subject

	CloneSource btrfs.UUID `cbor:"13,keyasint,omitzero"` // as in receive.Spec

	// Pinned repeats the entry of the snapshot in Offer.Pins. A target keeps only the entries of the snapshots that it
	// already has, and release 1.3.0 knows none.
	Pinned     bool   `cbor:"14,keyasint,omitempty"`
	PinNote    string `cbor:"15,keyasint,omitempty"`
	PinSeconds uint32 `cbor:"16,keyasint,omitempty"` // until the pin expires; 0: never

	// Before makes the target insert Snapshot into its history, in front of this one. The newest snapshot stays the newest.
	Before btrfs.UUID `cbor:"160,keyasint,omitzero"`
	// Bin, with Before, means that the stream is no snapshot, but another holder's bin with this ID. Taken is its day.
	Bin btrfs.UUID `cbor:"161,keyasint,omitzero"`

	Thin *Thinning `cbor:"150,keyasint,omitempty"` // nil unless the target may delete snapshots to make room
}

// MaxThinned limits Thinning.Bases.
const MaxThinned = 1000

// Thinning lets a run that does not fit delete the oldest snapshots of its replica, and of some others of its source.
type Thinning struct {
	KeepAtLeast string       `cbor:"1,keyasint"`           // the rules whose snapshots stay
	Bases       []btrfs.UUID `cbor:"2,keyasint,omitempty"` // selects the other replicas by the parents of their next runs
}

// Progress reports how much the target has applied (target → source, <= 64 B). The first one tells
// the source to start. More follow once a second and soon after chunks are consumed.
type Progress struct {
	Applied int64  `cbor:"1,keyasint"` // bytes of the raw stream
	Chunks  uint64 `cbor:"2,keyasint"` // chunks consumed in order; the send window starts here
	Starved bool   `cbor:"3,keyasint"` // the target waits for a chunk
	Bytes   int64  `cbor:"5,keyasint"` // received on data connections so far

	Checked int64 `cbor:"6,keyasint,omitzero"` // bytes read back after the stream; see receive.Spec.Relative
}

// End closes the raw stream: source → target, after the last chunk, <= 64 B.
type End struct {
	Bytes  int64  `cbor:"1,keyasint"`
	Chunks uint64 `cbor:"2,keyasint"`
}

// Committed is the only proof of success (target → source, <= 128 B). The target sends it once the
// replica is durable and visible.
type Committed struct {
	Snapshot  btrfs.UUID `cbor:"1,keyasint"` // on the source
	Received  time.Time  `cbor:"2,keyasint"` // the target's clock
	Bytes     int64      `cbor:"3,keyasint"` // of the raw stream
	Unchanged bool       `cbor:"4,keyasint"`
}

// Abort ends a session from either side (<= 2 KiB). It does not reveal whether the target
// committed; the next offer determines that.
type Abort struct {
	Code RefusalCode `cbor:"1,keyasint"`
	Text string      `cbor:"2,keyasint"`
}

func (Offer) frameType() frameType     { return typeOffer }
func (Pins) frameType() frameType      { return TypePins }
func (MorePins) frameType() frameType  { return TypeMorePins }
func (Have) frameType() frameType      { return TypeHave }
func (Begin) frameType() frameType     { return TypeBegin }
func (Progress) frameType() frameType  { return TypeProgress }
func (End) frameType() frameType       { return TypeEnd }
func (Committed) frameType() frameType { return TypeCommitted }
func (Refusal) frameType() frameType   { return TypeRefused }
func (Abort) frameType() frameType     { return TypeAbort }

// Check validates the decoded fields.
func (o Offer) Check() error {
	return errors.Join(checkNames(o.Task, o.Keep, o.FullKeep, o.Share, o.Called, o.SetPath, o.Pool),
		named("task", o.Task), named("share", o.Share),
		Within("open runs", len(o.Open), MaxOpen), Within("known snapshots", len(o.Known), MaxKnown),
		Within("related snapshots", len(o.Relatives), MaxRelatives), o.Pins.Check())
}

// Check accepts every request.
func (MorePins) Check() error { return nil }

// Check validates the decoded fields.
func (p Pins) Check() error {
	for _, pin := range p.List {
		if err := Within("note", len(pin.Note), maxName); err != nil {
			return err
		}
	}
	return Within("pins", len(p.List), MaxPins)
}

// Check validates the decoded fields.
func (h Have) Check() error {
	for _, e := range h.Ended {
		if err := notNegative(e.DataBytes); err != nil {
			return err
		}
	}
	return errors.Join(Within("snapshots", len(h.Snapshots), MaxHeld), Within("path", len(h.ReplicaPath), maxPath),
		Within("ended runs", len(h.Ended), MaxOpen), Within("checkpoints", len(h.Partial), MaxPartial),
		Within("own snapshots", len(h.Own), MaxOwn), Within("related snapshots", len(h.Relatives), MaxRelatives), h.checkPositions(),
		checkNames(h.Keep))
}

func (h Have) checkPositions() error {
	for _, p := range h.Partial {
		if err := Within("position", len(p.At), maxPosition); err != nil {
			return err
		}
	}
	return nil
}

// Check validates the decoded fields.
func (b Begin) Check() error {
	if b.Thin != nil {
		if err := errors.Join(checkNames(b.Thin.KeepAtLeast), Within("replicas to thin", len(b.Thin.Bases), MaxThinned)); err != nil {
			return err
		}
	}
	return errors.Join(notNegative(b.EstimateBytes), Within("position", len(b.From), maxPosition), Within("note", len(b.PinNote), maxName))
}

// Check validates the decoded fields.
func (p Progress) Check() error { return errors.Join(notNegative(p.Applied), notNegative(p.Bytes)) }

// Check validates the decoded fields.
func (e End) Check() error { return notNegative(e.Bytes) }

// Check validates the decoded fields.
func (c Committed) Check() error { return notNegative(c.Bytes) }

// Check validates the decoded fields.
func (r Refusal) Check() error {
	if r.Code == "" {
		return errors.New("no code")
	}
	return errors.Join(Within("code", len(r.Code), maxName), Within("text", len(r.Text), MaxText),
		Within("arguments", len(r.Args), maxArgs))
}

// Check validates the decoded fields.
func (a Abort) Check() error { return Within("text", len(a.Text), MaxText) }

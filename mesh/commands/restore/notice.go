package restore

import (
	"errors"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/hint"
	"btrmesh/internal/ignore"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/problem"
	"btrmesh/state"
)

// NoticeKind says how a result falls short. The comments name the fields of Notice that each kind uses.
type NoticeKind uint8

// The kinds of Notice.
const (
	Modified            NoticeKind = iota + 1 // Problem: the restored snapshot changed after its commit
	PassedOver                                // Snapshot is newer than the restored one, but damaged, or modified as in Problem
	InDoubt                                   // the copy may share damage that reading it did not show
	AfterMassChange                           // Snapshot precedes a mass change
	FlagsLost                                 // Flags
	Omitted                                   // Names are nested subvolumes without a task
	PromotedElsewhere                         // Appliance
	WorkElsewhere                             // Snapshot, if known, in the place Appliance is in that Order; Task, if set, restores it
	NewerMayExist                             // Pool of Appliance was not searched, because of Problem
	CloserMayExist                            // Pool of Appliance is away, and may have a better snapshot than Snapshot for the given time
	PartOfOtherTime                           // Snapshot, Moved
	MovedFilesPinned                          // the snapshot of Moved is kept Until
	MovedFilesNotPinned                       // Moved, Problem
	PartLeftEmpty                             // Gap; Moved, if set, restores its nearest copy
	LayersLeftEmpty                           // those of a container tool in the directory Part
	SnapperStoreEmpty
	PartWasFolder  // Folder
	PartNotPlaced  // other data is at its path
	PartInHandover // on Appliance
	NotAnAncestor  // the share was copied file by file, so Task cannot continue incrementally

	NoCommonSnapshot // Task; this and the following kinds belong to a recovery, and use Share
	LeftOutPromoted
	NoLongerCopied // Last; also of a Part in any restore
	LeftOutNameTaken
	LeftOutNameCopied
	LeftOutDeleted
	LeftOutUncopied        // Task has never sent it; Snapshot, if set, may have its files as a folder
	StaysFolder            // in Pool; Last, if set, is its copy as a subvolume
	Postponed              // the shares Names
	NoRoom                 // for the shares Names
	DiskOnlyRead           // the disk at Names[0] cannot become the pool Pool
	DiskOfStranger         // Pool, at Names[0], has copies of the appliance Lost
	NotAssembled           // by a test, because of Problem
	PlannedAfterMassChange // Snapshot
	StaysDisabled          // Task
	HadMoved               // Share had left for another appliance, which was not found
	SettingsGuessed
	PolicyKept    // the stored namesake of Policy stays
	OtherHolder   // Appliance has copies of the appliance Lost, which Successor replaces
	OtherVault    // the lost appliance also wrote to the vault Pool
	DiskAway      // Pool of Appliance was not searched, because it is unplugged
	RelayOfMember // the copy on Appliance is of the member Lost
	SecondReplica // Last gets no task, because another one sends Share to its place
	NoTask
	HolderUntrusted // the tasks that send the shares Names to Appliance stay disabled
	NoPoolToReceive // Appliance sends its copies to Pool, which cannot be used
	PlaceUnwritable // the copies to the vault or disk Pool do not continue, because of Problem

	PartNotReverted   // Gap; Next, if set, returns Part to its nearest copy; this and the following kinds belong to a Work
	LayersStay        // like LayersLeftEmpty, but in place
	PartIsNewer       // the snapshot lacks Part
	PartGetsFolder    // the snapshot has Part as a folder
	PartMayGetFolder  // one of the two; a dry run has not fetched the snapshot
	PartStaysDeleted  // because of Problem
	PartNotMoved      // it keeps the name Names[0], because of Problem
	EarlierAlarm      // Share also has an alarm, from an earlier incident, on Snapshot
	OlderIncident     // Share returns to Snapshot, but the latest incident has hit only the shares Names
	EarlierRollback   // Snapshot is the state of Share before the first of several rollbacks
	UnsentWork        // Count files of Part never reached Appliance
	SourceOffline     // Appliance may have later changes
	NotHandedOver     // Names are still in use on Appliance, and Successor takes them over
	ReturnGranted     // Appliance may now write the shares Names into Pool
	ReturnNotGranted  // Appliance does not let Successor write into Pool
	HandoverUnsent    // the same, so the last changes wait for the failback
	FirstRunFailed    // to Appliance, with Problem
	HolderUnavailable // Appliance cannot get a copy, because of Problem
	PoolUnread        // Pool, because of Problem

	PartUnrelated        // the files that Appliance saved in the place of Part stay in the replica Names[0]; Names[1] is a free name
	WritesPinned         // the snapshots Names have the writes that arrived meanwhile and were overwritten
	WritesLeft           // programs changed the paths Names meanwhile, so they were not restored
	UnjudgedSnapshot     // Snapshot of Share is newer than the restored one, and may precede the mass change too
	EarlierStart         // Count files of Share changed between Snapshot and the restored one
	ChangedSinceRollback // Count files differ from Snapshot, which is too few for a mass change
	PinOutOfReach        // the place Appliance cannot be searched, and has pinned the newer Snapshot of Share
	PinOnOtherHost       // Share was live on Appliance, whose Task keeps the newer Snapshot from before a mass change
	InterimPins          // the snapshots Names have the files that programs saved while a reversion from Snapshot was unfinished

	WorkLeft        // Count new or changed files, or an unknown number if 0, stay in the read-only subvolume at Names[0]
	UnsentWorkLeft  // Share has changes that never reached Appliance; Task keeps them in Snapshot, if it is set
	UnsentPartsLeft // the nested subvolumes Names were not sent to Appliance
	RemnantLeft     // Task keeps Snapshot of the deleted subvolume Names[0]
	HomeHandedOver  // Task on Appliance has to be taken back
	HomeStopped     // Task on Appliance has to be enabled

	ForeignSnapshots      // the vault Pool has Count snapshots of other programs
	Edited                // restic has changed the chosen Snapshot, or the newest snapshots of the shares Names in the vault Pool
	Filtered              // the chosen copy lacks the files that Ignored describes; Snapshot, if set, is an earlier unfiltered one
	NewerIsFiltered       // Next brings the newer work of a filtered snapshot, and keeps the ignored files
	IgnoredFilesElsewhere // the share in Pool was restored without its ignored files, and the place Appliance may have them
	EmptyPassedOver       // Snapshot is newer than the restored one, but its patterns leave out every file
	IgnoredFilesStay      // like Filtered, but in place, where those files are not changed
	AbsentFromVault       // the shares Names had tasks for the vault Pool, but have no snapshot in it

	NewerVault       // the one at Names[0] was written after the newest snapshot in the vault Pool, on the same disk
	NeighboursUnread // the disk of the vault Pool, because of Problem

	RockstorSeesSnapshot  // Rockstor takes the new subvolume Names[0] for a snapshot
	RockstorForgets       // Rockstor drops the share Names[0] once it is read-only
	RockstorExport        // Export goes with the share Names[0]
	RockstorExportsUnread // Problem hides exports of the share Names[0]
	RockstorNeedsName     // the share Names[0] is called Names[1] here
)

// Notice is a fact that the owner should know about a restore.
type Notice struct {
	Kind NoticeKind
	Part string // the nested subvolume that it concerns, if any

	Share, Snapshot, Task      string
	Appliance, Lost, Successor string
	Pool, Problem              string
	Count                      int
	Names                      []string
	Flags                      btrfs.InodeFlags
	Policy                     *OmittedPolicy
	Next                       hint.Hint   // that ends it, if that depends on the state of the share
	Order                      model.Order // of the restored state to Snapshot
	Ignored                    ignore.Filter
	Gap                        nesting.Gap
	Last                       LastCopy
	Folder                     FormerFolder
	Moved                      EarlierFiles
	Until                      time.Time
	Export                     rockstor.Export
}

// LastCopy locates the copy of a share or part that no task continues.
type LastCopy struct {
	Share       string
	HasNamesake bool   // another share has its name now
	Task        string // restores it; if there is none, Holder and Replica are set
	Holder      string
	Replica     string
}

// Reason returns the problem of a share as one line.
func Reason(trouble error) string {
	e, isExplained := errors.AsType[*problem.Error](trouble)
	if !isExplained {
		return trouble.Error()
	}
	return strings.Join(append([]string{strings.TrimSuffix(e.Msg, ".")}, e.Facts...), "; ")
}

// OmittedPolicy is a policy of the lost appliance that is not restored, because another one has its name here.
type OmittedPolicy struct {
	state.Policy
	FreeName string
	To       []string // its targets, as a command takes them
}

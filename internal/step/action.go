package step

// Action is the kind of a step.
type Action uint8

// The actions.
const (
	Other Action = iota
	Recovery
	RecoveryTest
	Rollback
	AlarmRollback
	RollbackUndo
	RollbackResumption
	Handover
	FinalHandover
	Failover
	FailoverUndo
	Failback
	Adoption
	Replacement
)

// syntax is the command line of an action.
type syntax struct {
	command string
	hasAll  bool   // without operands, it needs --all
	flag    string // that takes the argument
	mode    string
}

var syntaxes = map[Action]syntax{
	Recovery:           {command: "recover", flag: "--from"},
	RecoveryTest:       {command: "recover --test", flag: "--from"},
	Rollback:           {command: "rollback", flag: "--to"},
	AlarmRollback:      {command: "rollback", mode: "--before-alarm"},
	RollbackUndo:       {command: "rollback", mode: "--undo"},
	RollbackResumption: {command: "rollback", mode: "--resume"},
	Handover:           {command: "handover", hasAll: true, flag: "--to"},
	FinalHandover:      {command: "handover", hasAll: true, flag: "--to", mode: "--for-good"},
	Failover:           {command: "failover", hasAll: true, flag: "--from"},
	FailoverUndo:       {command: "failover", hasAll: true, flag: "--from", mode: "--undo"},
	Failback:           {command: "failback", hasAll: true, flag: "--from"},
	Adoption:           {command: "pool adopt"},
	Replacement:        {command: "appliance replace"},
}

func of(action Action, argument string, operands ...string) Step {
	return Step{Action: action, Argument: argument, Operands: operands}
}

// Recover restores lost shares from the known places.
func Recover(shares ...string) Step { return of(Recovery, "", shares...) }

// RecoverFrom first adds a vault, a disk or an invite. With an empty location, it equals Recover.
func RecoverFrom(location string, shares ...string) Step { return of(Recovery, location, shares...) }

// TestRecovery rehearses a recovery from one place.
func TestRecovery(place string) Step { return of(RecoveryTest, place) }

// RollBack returns a share or folder to a snapshot.
func RollBack(share, snapshot string) Step { return of(Rollback, snapshot, share) }

// RollBackAlarm returns shares to their state before a mass change.
func RollBackAlarm(shares ...string) Step { return of(AlarmRollback, "", shares...) }

// UndoRollback returns shares to their state before the last rollback.
func UndoRollback(shares ...string) Step { return of(RollbackUndo, "", shares...) }

// ResumeRollback finishes an interrupted rollback or failback.
func ResumeRollback(share string) Step { return of(RollbackResumption, "", share) }

// HandOver makes shares read-only and sends their last changes.
func HandOver(to string, shares ...string) Step { return of(Handover, to, shares...) }

// Leave gives shares up in favour of their stand-in.
func Leave(to string, shares ...string) Step { return of(FinalHandover, to, shares...) }

// FailOver makes the copies of another appliance's shares live.
func FailOver(from string, shares ...string) Step { return of(Failover, from, shares...) }

// UndoFailover ends a failover in favour of the shares' home.
func UndoFailover(home string, shares ...string) Step { return of(FailoverUndo, home, shares...) }

// FailBack takes shares back from their stand-in.
func FailBack(from string, shares ...string) Step { return of(Failback, from, shares...) }

// Adopt accepts the disk that is mounted in the place of a pool.
func Adopt(pool string) Step { return of(Adoption, "", pool) }

// AdoptCopies accepts a disk to which the owner has copied the shares of a pool, and continues them.
func AdoptCopies(pool string) Step { return Adopt(pool).Switch(Copied, true) }

// InviteSuccessor prints an invite for the appliance that replaces a lost one.
func InviteSuccessor(lost string) Step { return of(Replacement, "", lost) }

// Replace gives the copies of a lost appliance to a member.
func Replace(lost, successor string) Step { return of(Replacement, "", lost, successor) }

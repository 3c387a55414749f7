// Package step has the hints that recover, roll back or move shares, and those that give something up.
//
// No other package builds them. Package advice chooses the steps that depend on the state of a share. A command takes one
// itself only to repeat, resume or undo its own work, or if no share is known yet.
package step

import "btrmesh/internal/hint"

// Recover restores lost shares from the known places.
func Recover(shares ...string) hint.Hint { return hint.Recover.For(shares...) }

// RecoverFrom first adds a vault, a disk or an invite. With an empty location, it equals Recover.
func RecoverFrom(location string, shares ...string) hint.Hint {
	return Recover(shares...).With("--from", location)
}

// RecoverFromAny is like RecoverFrom, for a vault or disk whose location only the owner knows.
func RecoverFromAny() hint.Hint { return hint.Recover.WithBlank("--from", "LOCATION") }

// TestRecovery rehearses a recovery from one place.
func TestRecovery(place string) hint.Hint { return hint.Recover.Switch("--test").With("--from", place) }

// TestRecoveryFromAny is to TestRecovery what RecoverFromAny is to RecoverFrom.
func TestRecoveryFromAny() hint.Hint {
	return hint.Recover.Switch("--test").WithBlank("--from", "LOCATION")
}

// RollBack returns a share or folder to a snapshot.
func RollBack(share, snapshot string) hint.Hint {
	return hint.Rollback.For(share).With("--to", snapshot)
}

// RollBackAlarm returns shares to their state before a mass change.
func RollBackAlarm(shares ...string) hint.Hint {
	return hint.Rollback.For(shares...).Switch("--before-alarm")
}

// RollBackByDefault returns a share to the snapshot that rollback chooses by itself.
func RollBackByDefault(share string) hint.Hint { return hint.Rollback.For(share) }

// UndoRollback returns shares to their state before the last rollback.
func UndoRollback(shares ...string) hint.Hint { return hint.Rollback.For(shares...).Switch("--undo") }

// ResumeRollback finishes an interrupted rollback or failback.
func ResumeRollback(share string) hint.Hint { return hint.Rollback.For(share).Switch("--resume") }

// move applies a command to some shares or, without any, to all.
func move(command hint.Hint, shares []string) hint.Hint {
	return command.For(shares...).SwitchIf("--all", len(shares) == 0)
}

// HandOver makes shares read-only and sends their last changes.
func HandOver(to string, shares ...string) hint.Hint {
	return move(hint.Handover, shares).With("--to", to)
}

// Leave gives shares up in favour of their stand-in.
func Leave(to string, shares ...string) hint.Hint {
	return HandOver(to, shares...).Switch("--for-good")
}

// FailOver makes the copies of another appliance's shares live.
func FailOver(from string, shares ...string) hint.Hint {
	return move(hint.Failover, shares).With("--from", from)
}

// UndoFailover ends a failover in favour of the shares' home.
func UndoFailover(home string, shares ...string) hint.Hint {
	return FailOver(home, shares...).Switch("--undo")
}

// FailBack takes shares back from their stand-in.
func FailBack(from string, shares ...string) hint.Hint {
	return move(hint.Failback, shares).With("--from", from)
}

// Adopt accepts the disk that is mounted in the place of a pool.
func Adopt(pool string) hint.Hint { return hint.PoolAdopt.For(pool) }

// AdoptCopies accepts a disk to which the owner has copied the shares of a pool, and continues them.
func AdoptCopies(pool string) hint.Hint { return Adopt(pool).Switch("--copied") }

// InviteSuccessor prints an invite for the appliance that replaces a lost one.
func InviteSuccessor(lost string) hint.Hint { return hint.ApplianceReplace.For(lost) }

// Replace gives the copies of a lost appliance to a member.
func Replace(lost, successor string) hint.Hint { return hint.ApplianceReplace.For(lost, successor) }

// ReplaceAny is like Replace, for appliances that the owner names.
func ReplaceAny() hint.Hint { return hint.ApplianceReplace.ForBlank("OLD").ForBlank("NEW") }

// ReplaceAnyBy is like Replace, for a lost appliance that the owner names.
func ReplaceAnyBy(successor string) hint.Hint {
	return hint.ApplianceReplace.ForBlank("OLD").For(successor)
}

// UndoHandover makes shares writable again that no other appliance has taken over.
func UndoHandover(shares ...string) hint.Hint { return hint.Handover.For(shares...).Switch("--undo") }

package apiview

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/vault/s3"
)

// BucketConditions reports the harmful settings that the bucket of a vault had when it was last examined.
func BucketConditions(v *vaultpool.Vault) (list []control.Condition) {
	state := v.State()
	if state.ExaminedAt.IsZero() {
		return nil
	}
	examine := hint.Doctor.Intro("after changing the bucket's settings or permissions, to read them again")
	add := func(code, level string, fix hint.Hint, text string) {
		list = append(list, ConditionAt(level, code, phrase.Of(v.PoolName()), hint.List{fix}, "vault %s %s.", v.Name(), text))
	}
	p := state.Protection
	if level, text := JudgeProtection(p); level != control.Note {
		add(warncode.VaultExposed, level, examine, text)
	}
	switch {
	case p.Lifecycle.ExpiresCurrent:
		add(warncode.VaultLifecycle, control.Critical, examine,
			"is in a bucket whose lifecycle rule deletes files that are still in use; remove that rule")
	case p.Lifecycle.ArchivesCurrent:
		add(warncode.VaultLifecycle, control.Critical, examine,
			"is in a bucket whose lifecycle rule archives files that are still in use, so that they cannot be read; remove that rule")
	}
	if state.LocksProblem != "" && p.Lock != s3.LockNone {
		add(warncode.VaultLocksExpire, control.Degraded, hint.VaultAdd.For(v.Name(), string(state.Location)).Intro("to try again"),
			"has files whose Object Lock runs out, because it cannot be renewed: "+shell.Plain(state.LocksProblem))
	}
	return list
}

// JudgeProtection completes the sentence "vault NAME ...".
func JudgeProtection(p s3.Protection) (level, text string) {
	const resists, exposed = "survives an attacker on this appliance", "could be destroyed by an attacker on this appliance"
	kept := ""
	if days := p.Lifecycle.NoncurrentDays; days > 0 {
		kept = "; deleted files are kept for " + quantity.Count(int64(max(days, p.LockDays)), "day")
	}
	switch _, reason := p.ResistsRoot(); reason {
	case s3.ReasonComplianceLock, s3.ReasonGovernanceLock:
		return control.Note, resists + ": Object Lock holds its files for " + quantity.Count(int64(p.LockDays), "day") + kept
	case s3.ReasonCannotDelete:
		return control.Note, resists + ", if its credentials cannot change the bucket's settings: they cannot delete versions" + kept
	case s3.ReasonCanDelete:
		return control.Degraded, exposed + ": its credentials can delete versions; restrict them"
	case s3.ReasonVersioningOff, s3.ReasonVersioningSuspended:
		return control.Degraded, exposed + ": the bucket keeps no versions; turn versioning on"
	default:
		return control.Degraded, "may not survive an attacker on this appliance: its credentials cannot read the bucket's settings"
	}
}

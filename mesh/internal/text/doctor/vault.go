package doctor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"btrmesh/internal/stall"
	"btrmesh/internal/vault/s3"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/replication/vaultpool"
	"btrmesh/mesh/internal/text/view"
)

const codeVaultExposed = "vault.exposed"

// checkVaults says for each vault whether it would survive an attacker who controls this appliance.
func (svc *Service) checkVaults(ctx context.Context, _ []control.Appliance) (list []control.Condition) {
	for _, v := range svc.VaultJobs.Vaults.All() {
		if svc.VaultJobs.IsFull(v) {
			list = append(list, view.Condition("vault.full", v.PoolName(), control.Degraded, []string{"btrmesh space"},
				"vault %s is full.", v.Name()))
		}
		if v.View().IsOpen() { // another finding covers the others
			list = append(list, vaultFindings(ctx, v)...)
		}
	}
	return list
}

func vaultFindings(ctx context.Context, v *vaultpool.Vault) []control.Condition {
	finding := func(level, format string, args ...any) control.Condition {
		return view.Condition(codeVaultExposed, v.PoolName(), level, nil, "vault %s %s.", v.Name(), fmt.Sprintf(format, args...))
	}
	if v.State().Location.Kind() == vaultpool.InBucket {
		v.ProbeBriefly(ctx)
		if v.IsSlow() {
			return []control.Condition{finding(control.Degraded, "cannot be examined: %v", stall.ErrLate)}
		}
	}
	protection, isBucket, err := v.Protection(ctx)
	if !isBucket {
		level, text := judgeUnversioned(v)
		return []control.Condition{finding(level, "%s", text)}
	}
	if err != nil {
		return []control.Condition{finding(control.Degraded, "cannot be examined: %s", strings.TrimSuffix(control.Plain(err.Error()), "."))}
	}
	level, text := judgeProtection(protection)
	list := []control.Condition{finding(level, "%s", text)}
	if protection.Lifecycle.ExpiresCurrent {
		list = append(list, finding(control.Critical, "is in a bucket whose lifecycle rule deletes files that are still in use; remove that rule"))
	}
	keepsForever := protection.Versioning == s3.VersioningEnabled && protection.Lifecycle.IsKnown && protection.Lifecycle.NoncurrentDays == 0
	if keepsForever {
		list = append(list, finding(control.Note, "only grows, because no lifecycle rule expires the bucket's noncurrent versions"))
	}
	if problem := v.State().LocksProblem; problem != "" {
		list = append(list, finding(control.Degraded, "has files whose Object Lock runs out, because it cannot be renewed: %s", problem))
	}
	return list
}

// judgeUnversioned is like judgeProtection for a vault that is not in a bucket.
func judgeUnversioned(v *vaultpool.Vault) (level, text string) {
	terms, hasTerms := v.Terms()
	switch kind := v.State().Location.Kind(); {
	case kind == vaultpool.InDirectory:
		return control.Note, "is safe from an attacker on this appliance only while its disk is unplugged"
	case kind == vaultpool.OnRESTServer:
		return control.Note, "survives an attacker on this appliance only if its server keeps earlier states, for example in snapshots"
	case !hasTerms:
		return control.Degraded, "cannot be examined: your friend's appliance has not answered yet"
	case terms.MinKeep < 24*time.Hour:
		return control.Degraded, "could be destroyed by an attacker on this appliance: ask your friend for a longer --min-keep"
	}
	return control.Note, "survives an attacker on this appliance: your friend keeps deleted files for " + control.InWords(terms.MinKeep)
}

// judgeProtection completes the sentence "vault NAME ...".
func judgeProtection(p s3.Protection) (level, text string) {
	const resists, exposed = "survives an attacker on this appliance", "could be destroyed by an attacker on this appliance"
	kept := ""
	if days := p.Lifecycle.NoncurrentDays; days > 0 {
		kept = "; deleted files are kept for " + control.Count(int64(max(days, p.LockDays)), "day")
	}
	switch _, reason := p.ResistsRoot(); reason {
	case s3.ReasonComplianceLock, s3.ReasonGovernanceLock:
		return control.Note, resists + ": Object Lock holds its files for " + control.Count(int64(p.LockDays), "day") + kept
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

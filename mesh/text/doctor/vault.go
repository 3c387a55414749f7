package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/mesh/text/apiview"
	"btrmesh/vault/s3"
)

// AskVaults has the storage of each vault answer, if req has a check that depends on that. It precedes the status for Run.
func (svc *Service) AskVaults(ctx context.Context, req control.DoctorRequest) {
	if wantsCheck(req, "vaults") || wantsCheck(req, "protection") {
		svc.VaultJobs.Vaults.QuestionAll(ctx)
	}
}

// isExaminedAgain reports whether checkVaults replaces a condition with a current finding.
func isExaminedAgain(c control.Condition) bool {
	return slices.Contains([]string{warncode.VaultExposed, warncode.VaultLifecycle, warncode.VaultLocksExpire, warncode.VaultSlow}, c.Code)
}

// checkVaults says for each vault whether it would survive an attacker who controls this appliance.
func (svc *Service) checkVaults(ctx context.Context, _ []control.Appliance) (list []control.Condition) {
	for _, v := range svc.VaultJobs.Vaults.All() {
		if svc.VaultJobs.IsFull(v) {
			list = append(list, apiview.Condition(warncode.VaultFull, phrase.Of(v.PoolName()), hint.List{hint.Space},
				"vault %s is full.", v.Name()))
		}
		if v.LacksSync() {
			list = append(list, apiview.Condition(warncode.VaultUnsynced, phrase.Of(v.PoolName()), nil,
				"vault %s %s.", v.Name(), apiview.UnsyncedRisk))
		}
		if v.View().IsOpen() { // another finding covers the others
			list = append(list, vaultFindings(ctx, v)...)
		}
	}
	return list
}

func vaultFindings(ctx context.Context, v *vaultpool.Vault) []control.Condition {
	finding := func(level, format string, args ...any) control.Condition {
		return apiview.ConditionAt(level, warncode.VaultExposed, phrase.Of(v.PoolName()), nil, "vault %s %s.", v.Name(), fmt.Sprintf(format, args...))
	}
	if v.IsSlow() || v.Status().IsQuestioned() {
		return []control.Condition{finding(control.Degraded, "cannot be examined: %v", stall.ErrLate)}
	}
	protection, isBucket, err := v.Protection(ctx)
	if !isBucket {
		level, text := judgeUnversioned(v)
		return []control.Condition{finding(level, "%s", text)}
	}
	if err != nil {
		return []control.Condition{finding(control.Degraded, "cannot be examined: %s", strings.TrimSuffix(shell.Plain(err.Error()), "."))}
	}
	list := apiview.BucketConditions(v)
	if level, text := apiview.JudgeProtection(protection); level == control.Note {
		list = slices.Insert(list, 0, finding(level, "%s", text))
	}
	keepsForever := protection.Versioning == s3.VersioningEnabled && protection.Lifecycle.IsKnown && protection.Lifecycle.NoncurrentDays == 0
	if keepsForever {
		list = append(list, finding(control.Note, "only grows, because no lifecycle rule expires the bucket's noncurrent versions"))
	}

	return list
}

// judgeUnversioned is like apiview.JudgeProtection for a vault that is not in a bucket.
func judgeUnversioned(v *vaultpool.Vault) (level, text string) {
	terms, hasTerms := v.Terms()
	switch kind := v.State().Location.Kind(); {
	case kind == vaultpool.InDirectory:
		return control.Note, "is safe from an attacker on this appliance only while its disk is unplugged"
	case kind == vaultpool.OnRESTServer, kind == vaultpool.OnSSHServer:
		return control.Note, "survives an attacker on this appliance only if its server keeps earlier states, for example in snapshots"
	case !hasTerms:
		return control.Degraded, "cannot be examined: your friend's appliance has not answered yet"
	case terms.MinKeep < 24*time.Hour:
		return control.Degraded, "could be destroyed by an attacker on this appliance: ask your friend to keep deleted files for longer"
	}
	return control.Note, "survives an attacker on this appliance: your friend keeps deleted files for " + quantity.InWords(terms.MinKeep)
}

package warning

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/vault/s3"
)

// harmShownFor is how long repaired damage is reported, unless the owner checks the vault.
const harmShownFor = 7 * 24 * time.Hour

// vaultConditions reports the problems of the vaults. Their subject is the pool name.
func (svc *Service) vaultConditions() (list []control.Condition) {
	for _, broken := range svc.VaultJobs.Vaults.Broken() {
		list = append(list, BrokenVault(broken))
	}
	for _, v := range svc.VaultJobs.Vaults.All() {
		list = append(list, svc.VaultConditions(v)...)
	}
	return list
}

// BrokenVault reports a vault whose local files cannot be read.
func BrokenVault(broken vaultpool.Broken) control.Condition {
	addAgain := hint.VaultAdd.For(broken.Name).ForBlank("LOCATION")
	hints := hint.List{addAgain}.Append(step.ForgetVault(broken.Name))
	return apiview.ConditionAt(control.Critical, warncode.PoolGone, phrase.Of(model.VaultPool(broken.Name)), hints,
		"the local settings of vault %s cannot be read: %s.", broken.Name, shell.Plain(broken.Err.Error()))
}

// VaultConditions reports the problems of one vault.
func (svc *Service) VaultConditions(v *vaultpool.Vault) (list []control.Condition) {
	pool := v.View()
	add := func(code string, fix hint.Hint, format string, args ...any) {
		list = append(list, apiview.ConditionAt(control.Degraded, code, phrase.Of(pool.Name), hint.List{fix}, format, args...))
	}
	isExcused := pool.IsUnplugged() && !pool.IsSilent() && svc.mayBeAway(pool)
	if pool.Problem != "" && !isExcused {
		list = append(list, apiview.Condition(warncode.PoolGone, phrase.Of(pool.Name), pool.Hints, "%s.", pool.Problem))
	}
	if v.IsSlow() {
		list = append(list, apiview.Condition(warncode.VaultSlow, phrase.Of(pool.Name), nil, "vault %s has not answered yet.", v.Name()))
	}
	if pool.IsOpen() && pool.Evidence.InMemory {
		add(warncode.VaultInMemory, hint.VaultAdd.For(v.Name()).ForBlank("LOCATION").Intro("once its files are on a disk"),
			"vault %s does not count as a copy, because it is stored in memory and a restart erases it.", v.Name())
	}
	list = append(list, svc.vaultOnSource(v)...)
	switch state := v.State(); {
	case state.KeyRevoked:
		revoked := fail.VaultKeyRevoked(v.Name())
		list = append(list, apiview.Condition(warncode.VaultUnconfirmed, phrase.Of(pool.Name), revoked.Hints, "%s", revoked.Msg))
	case pool.Evidence.Unconfirmed && len(state.ChangingKeys) > 0:
		add(warncode.VaultUnconfirmed, hint.VaultConfirm.For(v.Name()),
			"vault %s does not count as a copy until you enter its new recovery key; the old key may still open it.", v.Name())
	case pool.Evidence.Unconfirmed:
		add(warncode.VaultUnconfirmed, hint.VaultConfirm.For(v.Name()),
			"vault %s does not count as a copy until you enter its recovery key; without the key, nobody can read it.", v.Name())
	}
	check := hint.VaultCheck.For(v.Name())
	checkErr, pruneErr := svc.VaultJobs.Failures(v)
	switch {
	case !pool.IsOpen():
	case pool.Evidence.Unchecked && checkErr != nil:
		list = append(list, apiview.Condition(warncode.VaultUnchecked, phrase.Of(pool.Name), retryHints(checkErr, check),
			"vault %s does not count as a copy, because it cannot be checked: %s.", v.Name(), reasonOf(checkErr)))
	case v.IsSuspect():
		add(warncode.VaultUnchecked, check,
			"vault %s does not count as a copy until it is checked, because files are missing or unreadable.", v.Name())
	case v.AwaitsFirstCheck():
		add(warncode.VaultUnchecked, check, "vault %s does not count as a copy until it is checked at its new location.", v.Name())
	}
	if pool.IsOpen() && pruneErr != nil {
		prune := hint.VaultPrune.For(v.Name())
		list = append(list, apiview.Condition(warncode.VaultUnpruned, phrase.Of(pool.Name), retryHints(pruneErr, prune),
			"the space of deleted snapshots in vault %s cannot be reclaimed: %s.", v.Name(), reasonOf(pruneErr)))
	}
	if harm := v.State().Harm; !harm.At.IsZero() && svc.Now().Sub(harm.At).Abs() < harmShownFor {
		add(warncode.VaultHarmed, check.Intro("when you have found the cause"), "%s.", describeHarm(v.Name(), harm))
		harmed := &list[len(list)-1]
		harmed.Scope.Incident = true
		harmed.Scope.LostDeleted = lostDeletedFiles(harm)
		if isExcused {
			harmed.Hints = slices.Insert(harmed.Hints, 0, hint.Say("first plug in %s", v.Name()))
			harmed.Hints = harmed.Hints.Append(step.ForgetVault(v.Name()))
		}
	}
	return append(list, svc.bucketConditions(v)...)
}

// vaultOnSource reports an available vault that is on the disk of a share that it should protect.
func (svc *Service) vaultOnSource(v *vaultpool.Vault) []control.Condition {
	pool := v.View()
	tasks := svc.View.Inventory.ReportOf(svc.Me).Tasks
	i := slices.IndexFunc(tasks, func(t inventory.Task) bool { return t.TargetPool == pool.Name && svc.copiesToOwnDisk(t) })
	if i < 0 || !pool.IsOpen() {
		return nil
	}
	hints := hint.List{
		hint.Sync.Intro("once its own disk is mounted there"),
		hint.VaultAdd.For(v.Name()).ForBlank("LOCATION").Intro("once its files are on another disk"),
	}
	return []control.Condition{apiview.Condition(warncode.VaultOnSource, phrase.Of(pool.Name), hints,
		"vault %s does not count as a copy of the shares in pool %s, because %s is in that pool too.",
		v.Name(), tasks[i].PoolName, shell.Plain(pool.Path))}
}

// copiesToOwnDisk reports whether t is a running local task whose vault is on the file system of its share.
func (svc *Service) copiesToOwnDisk(t inventory.Task) bool {
	if t.Target != svc.Me || !t.Phase.Runs() {
		return false
	}
	return slices.ContainsFunc(svc.VaultJobs.Vaults.All(), func(v *vaultpool.Vault) bool {
		storedOn := v.State().StoredOn
		return v.PoolName() == t.TargetPool && !storedOn.IsZero() && storedOn == t.Pool
	})
}

// bucketConditions lets the owner accept the weaknesses that some providers cannot avoid. A bucket that never had
// versions causes only a notice.
func (svc *Service) bucketConditions(v *vaultpool.Vault) []control.Condition {
	list := apiview.BucketConditions(v)
	if len(list) == 0 {
		return nil
	}
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		svc.Log.Error("dismissed notices not read", "err", err)
	}
	_, reason := v.State().Protection.ResistsRoot()
	isUnversioned := reason == s3.ReasonVersioningOff || reason == s3.ReasonUnknown
	for i, c := range list {
		if c.Code != warncode.VaultExposed && c.Code != warncode.VaultLocksExpire {
			continue
		}
		c.Hints = append(c.Hints, hint.NoticeDismiss.For(c.Code, c.Subject).Remark("to accept this"))
		list[i] = dismissible(me, c)
		if c.Code == warncode.VaultExposed && isUnversioned {
			list[i].Level = control.Note
		}
	}
	return list
}

// retryHints returns the remedies for a failure, followed by the command that repeats the work.
func retryHints(failure error, retry hint.Hint) hint.List {
	remedies := seq.Filter(problem.AsError(failure).Hints, func(h hint.Hint) bool { return !h.Equal(retry) })
	return append(remedies, retry)
}

func reasonOf(err error) phrase.Text { return problem.AsError(err).Msg.Clause() }

func describeHarm(vault string, harm vaultpool.Harm) string {
	var losses []string
	if harm.Files > 0 {
		losses = append(losses, quantity.Count(int64(harm.Files), "missing or altered file"))
	}
	if harm.LostSnapshots > 0 {
		losses = append(losses, quantity.Count(int64(harm.LostSnapshots), "lost snapshot"))
	}
	var clauses, shares []string
	if len(losses) > 0 {
		clauses = append(clauses,
			fmt.Sprintf("a check of vault %s found %s; whatever the shares still have is uploaded again", vault, strings.Join(losses, " and ")))
	}
	for _, lost := range harm.Deleted {
		shares = append(shares, lost.Share)
	}
	if len(shares) > 0 {
		clauses = append(clauses, fmt.Sprintf("vault %s has lost deleted files of %s", vault, strings.Join(shares, ", ")))
	}
	return strings.Join(clauses, "; ")
}

// lostDeletedFiles returns the value for control.Scope.LostDeleted. "…" stands for the files whose names are unknown.
func lostDeletedFiles(harm vaultpool.Harm) (paths []string) {
	for _, lost := range harm.Deleted {
		for _, file := range lost.Files {
			paths = append(paths, shell.EscapePath(lost.Share)+"/"+file)
		}
		if lost.More {
			paths = append(paths, shell.EscapePath(lost.Share)+"/…")
		}
	}
	return paths
}

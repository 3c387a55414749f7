package api

import (
	"context"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/vaultjobs"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/warning"
	"btrmesh/vault/repo"
)

// Vaults lists the vaults of this appliance. It asks those that have not answered lately.
func (a *API) Vaults(ctx context.Context, _ control.None) ([]control.Vault, error) {
	a.svc.VaultJobs.Refresh(ctx)
	tasks, err := a.svc.View.Tasks()
	if err != nil {
		return nil, err
	}
	return a.knownVaults(tasks)
}

func (a *API) knownVaults(tasks []control.Task) ([]control.Vault, error) {
	list := []control.Vault{}
	for _, v := range a.svc.Vaults.All() {
		shown, err := a.showVault(v)
		if err != nil {
			return nil, err
		}
		for _, t := range tasks {
			if t.TargetPool == shown.Pool {
				shown.Health = shown.Health.Worse(t.Health)
			}
		}
		list = append(list, shown)
	}
	for _, broken := range a.svc.Vaults.Broken() {
		list = append(list, control.Vault{
			Name: broken.Name, Pool: model.VaultPool(broken.Name), State: control.VaultUnavailable, Shares: []string{},
			Warnings: []control.Condition{warning.BrokenVault(broken)},
		})
	}
	return list, nil
}

func (a *API) showVault(v *vaultpool.Vault) (control.Vault, error) {
	damaged, err := a.svc.VaultJobs.Damaged(v)
	if err != nil {
		return control.Vault{}, err
	}
	shown := apiview.Vault(v, a.svc.VaultJobs.IsFull(v))
	shown.DamagedSnapshots = int64(len(damaged))
	shown.Warnings = a.svc.Warnings.VaultConditions(v)
	return shown, nil
}

// findVault resolves the name of a vault, or its pool name.
func (a *API) findVault(given string) (*vaultpool.Vault, error) {
	name, _ := model.VaultOf(given)
	return a.svc.Vaults.OfPool(model.VaultPool(parse.Normalize(name)))
}

// splitTarget separates a target into its appliance and its pool, which may be empty. The name of a vault stands for
// this appliance and the vault's pool. It takes precedence over an appliance of that name, which its ID still selects.
func (a *API) splitTarget(given string) (appliance, pool string) {
	appliance, pool, _ = strings.Cut(given, ":")
	if v, err := a.findVault(given); err == nil {
		return a.Me.String(), v.PoolName()
	}
	return appliance, pool
}

// AddVault creates a vault, opens an existing one, or changes a known one.
func (a *API) AddVault(ctx context.Context, req control.AddVault) (control.VaultChange, error) {
	resolved, err := a.vaultRequest(ctx, req)
	if err != nil {
		return control.VaultChange{}, err
	}
	added, err := a.svc.VaultJobs.Add(ctx, resolved)
	if err != nil {
		return control.VaultChange{}, err
	}
	change := control.VaultChange{
		Vault:   control.Vault{Name: added.Name, Location: string(resolved.Location), Shares: append([]string{}, added.Shares...)},
		Created: added.Created, Known: added.Known || added.Replaced, PreviousOwner: added.PreviousOwner, LastWrittenAt: added.LastWritten,
		TakeoverPending: added.IsTakeoverPending, Warnings: warningsOfAdding(added), Plan: req.Would("%s", describeAddition(added, resolved)),
	}
	change.Vault.Parts = sharetree.OfNames(added.Shares).Nested()
	if added.Foreign > 0 && !req.MustExist { // a recovery says so in its plan
		change.Warnings = append(change.Warnings,
			phrase.Sprintf("it has %s of other programs, which btrmesh neither restores nor deletes",
				quantity.Count(int64(added.Foreign), "snapshot")))
	}
	if req.DryRun {
		return change, nil
	}
	if req.AsOf != "" {
		change.Warnings = append(change.Warnings, "the vault is now in its earlier state; later files are kept only like deleted ones")
	}
	if change.Vault, err = a.showVault(added.Vault); err != nil {
		return control.VaultChange{}, err
	}
	if (added.Created && !added.Replaced) || !change.Vault.Confirmed {
		change.Sheet = new(a.sheetOf(added.Vault))
	}
	if change.Sheet != nil && req.Key != "" { // the output of a script often goes to a log
		change.Sheet.Key = ""
	}
	return change, nil
}

func (a *API) vaultRequest(ctx context.Context, req control.AddVault) (resolved vaultpool.Request, err error) {
	resolved = vaultpool.Request{Name: req.Name, ReadData: req.ReadData, MustExist: req.MustExist, TakeOver: req.TakeOver, DryRun: req.DryRun}
	resolved.SkipDamaged = req.SkipDamaged
	if req.Name == "" && !req.MustExist {
		return vaultpool.Request{}, problem.Usage("give the vault a name.")
	}
	if resolved.Location, resolved.Invite, err = parseVaultLocation(req); err != nil {
		return vaultpool.Request{}, err
	}
	if req.MustExist {
		if resolved.Location, err = a.vaultToRead(ctx, resolved.Location); err != nil {
			return vaultpool.Request{}, err
		}
	}
	if resolved.Invite != nil && resolved.Invite.Matches(a.Me) {
		return vaultpool.Request{}, problem.Usage("%s created this code. Use it on your friend's appliance.", a.Name())
	}
	if resolved.CACert, err = vaultpool.ParseCACert(req.CACert); err != nil {
		return vaultpool.Request{}, err
	}
	if resolved.HostKey, err = vaultpool.ParseHostKey(req.HostKey); err != nil {
		return vaultpool.Request{}, err
	}
	if req.Credentials != "" {
		resolved.Credentials = []byte(req.Credentials)
	}
	if req.Key != "" {
		if resolved.Key, err = parseKey(req.Key); err != nil {
			return vaultpool.Request{}, err
		}
	}
	if req.AsOf != "" {
		if resolved.AsOf, err = parse.Moment(req.AsOf, a.Now().In(a.Zone())); err != nil {
			return vaultpool.Request{}, problem.Usage("%s: %v.", phrase.Option("--as-of", "the time"), err)
		}
		if resolved.AsOf.After(a.Now().AddDate(0, 0, 1)) { // a date stands for the end of its day
			return vaultpool.Request{}, problem.Usage("%s lies in the future. Name a time before the attack.", phrase.Option("--as-of", "that"))
		}
	}
	return resolved, nil
}

// parseVaultLocation returns the location that a request names, and the friend's invite if it has one.
func parseVaultLocation(req control.AddVault) (vaultpool.Location, *certs.Invite, error) {
	_, isCode := certs.PurposeOf(req.Location)
	switch {
	case !isCode && req.At != "":
		return "", nil, problem.BadFlags("--at goes only with the code from a friend.")
	case !isCode:
		location, err := vaultpool.ParseAddress(req.Location, req.Credentials)
		return location, nil, err
	}
	invite, err := parseCode(certs.ForVault, req.Location)
	if err != nil {
		return "", nil, err
	}
	if req.At == "" {
		return "", nil, problem.Usage("a code needs %sthe address of your friend's appliance, or of its gateway.",
			phrase.ForTerminal("--at HOST: "))
	}
	location, err := vaultpool.FriendLocation(invite, req.At)
	return location, &invite, err
}

func describeAddition(added vaultjobs.Added, req vaultpool.Request) string {
	at := added.Name + " at " + string(req.Location)
	text := "open vault " + at
	switch {
	case added.Created:
		text = "create vault " + at
	case added.PreviousOwner != "":
		text = "take over vault " + at + " from " + added.PreviousOwner + ", which then stops writing to it"
	case added.Known:
		text = "update vault " + at
	}
	if !req.AsOf.IsZero() {
		text += ", and return the vault to its state of " + req.AsOf.Format("2006-01-02 15:04 MST")
	}
	return text
}

func warningsOfAdding(added vaultjobs.Added) (warnings []phrase.Text) {
	if added.TakenName != "" {
		warnings = append(warnings, phrase.Sprintf("the name %s is in use here, so this vault is called %s", added.TakenName, added.Name))
	}
	if added.Replaced {
		warnings = append(warnings, "your friend's appliance no longer has the snapshots that this vault had, so the shares are copied again; "+
			"the recovery sheet stays valid")
	}
	if added.IsUnchecked {
		warnings = append(warnings, "the vault does not count as a copy until it is checked, which starts by itself; "+
			"keep any earlier copy of its files until status has no warning about it")
	}
	if added.IsOnSystemDisk {
		warnings = append(warnings, "the vault is on the system's own disk, so it is not safe from theft or fire; "+
			"if you forgot to mount a disk, remove the vault and add it again")
	}
	if added.Vault != nil && added.Vault.Status().InMemory {
		warnings = append(warnings, "the vault is in memory, so it does not count as a copy")
	}
	if added.Vault != nil && added.Vault.LacksSync() {
		warnings = append(warnings, "the vault "+apiview.UnsyncedRisk)
	}
	if added.Vault != nil && added.ManifestErr == nil {
		for _, c := range apiview.BucketConditions(added.Vault) {
			warnings = append(warnings, c.Text.Clause())
		}
	}
	if added.ManifestErr != nil {
		limit := "the vault can be read, but not written now: "
		if added.Vault.State().Inherited.IsUnread {
			limit = "the vault cannot be used yet: "
		}
		warnings = append(warnings, phrase.Sprintf("%s%s", limit, strings.TrimSuffix(added.ManifestErr.Error(), ".")))
	}
	if added.IsTakeoverPending {
		warnings = append(warnings, phrase.Sprintf("until it can be written, %s does not notice the takeover; shut it down if it still runs",
			added.PreviousOwner))
	}
	return warnings
}

// LimitVault limits the total bandwidth to a vault. It also applies to active runs.
func (a *API) LimitVault(_ context.Context, req control.LimitVault) (control.VaultChange, error) {
	v, err := a.findVault(req.Vault)
	if err != nil {
		return control.VaultChange{}, err
	}
	old, limit := v.State().Limit(), req.Limit().Normal()
	if err := a.svc.VaultJobs.SetLimit(v, req.Limit(), req.DryRun); err != nil {
		return control.VaultChange{}, err
	}
	change := control.VaultChange{Known: true, Unchanged: old == limit}
	change.Plan = req.Would("set the bandwidth limit for vault %s to %s instead of %s",
		v.Name(), limit.Format(quantity.IEC.Limit), old.Format(quantity.IEC.Limit))
	change.Vault, err = a.showVault(v)
	return change, err
}

// CheckVault checks and repairs a vault. It continues if the client disconnects.
func (a *API) CheckVault(ctx context.Context, req control.CheckVault, send func(control.Operation) error) error {
	v, err := a.findVault(req.Vault)
	if err != nil {
		return err
	}
	if req.Cancel {
		return a.cancelVaultWork(ctx, v, send)
	}
	o, err := operation.StartPatiently(ctx, func() (*operation.Handle[vaultjobs.Checked], error) {
		return a.svc.VaultJobs.StartCheck(ctx, v, vaultjobs.CheckRequest{ReadAll: req.ReadData, ByOwner: true})
	}, reportWaiting(send))
	if err != nil {
		return err
	}
	return follow(ctx, o, func(status operation.Status, result vaultjobs.Checked) control.Operation {
		shown := describeOperation(status)
		if !status.EndedAt.IsZero() && status.Err == nil {
			shown.Checked = apiview.VaultCheck(result)
			shown.Error = a.errOfCheck(v, result)
		}
		return shown
	}, send)
}

// errOfCheck returns the error for a vault that lacks data or our key after its repair, or nil.
func (a *API) errOfCheck(v *vaultpool.Vault, c vaultjobs.Checked) *problem.Error {
	const maxListed = 10
	lostDeleted := strings.Join(c.LostDeletedOf, ", ")
	if len(c.Damaged)+c.LostSnapshots == 0 {
		if lostDeleted != "" {
			return problem.Errorf(problem.CodeReplicaDamaged, "vault %s has lost deleted files of %s.", v.Name(), lostDeleted).
				Fact("its snapshots are intact; the status names the files until you check the vault again").Hint(hint.Status)
		}
		if v.State().KeyRevoked {
			return fail.VaultKeyRevoked(v.Name())
		}
		return nil
	}
	e := problem.Errorf(problem.CodeReplicaDamaged, "vault %s has lost data: %s damaged, and %d disappeared.",
		v.Name(), quantity.Count(int64(len(c.Damaged)), "snapshot"), c.LostSnapshots)
	if c.FoundHarm() {
		e = e.Fact("this check found %s", quantity.Count(int64(c.HarmedFiles+c.PutBack+c.LostSnapshots), "missing or altered file"))
	} else {
		e = e.Fact("this check found nothing new")
	}
	if lostDeleted != "" {
		e = e.Fact("lost: deleted files of %s", lostDeleted)
	}
	for _, s := range c.Damaged[:min(len(c.Damaged), maxListed)] {
		e = e.Fact("damaged: snapshot %s of %s@%s", phrase.Snapshot(s.Name), s.Share, phrase.Place(a.Name(), v.PoolName()))
	}
	if len(c.Damaged) > maxListed {
		e = e.Fact("and %d more", len(c.Damaged)-maxListed)
	}
	return e.Fact("the next run uploads whatever the shares still have; a snapshot that stays damaged can be deleted").
		Hint(hint.Sync).Hint(hint.SnapshotList.ForBlank("SHARE"))
}

// PruneVault reclaims the space of deleted snapshots. It continues if the client disconnects.
func (a *API) PruneVault(ctx context.Context, req control.PruneVault, send func(control.Operation) error) error {
	v, err := a.findVault(req.Vault)
	if err != nil {
		return err
	}
	if req.Cancel {
		return a.cancelVaultWork(ctx, v, send)
	}
	o, err := operation.StartPatiently(ctx, func() (*operation.Handle[repo.PruneResult], error) {
		return a.svc.VaultJobs.StartPrune(ctx, v, req.DryRun)
	}, reportWaiting(send))
	if err != nil {
		return err
	}
	return follow(ctx, o, func(status operation.Status, result repo.PruneResult) control.Operation {
		shown := describeOperation(status)
		if !status.EndedAt.IsZero() && status.Err == nil {
			shown.Pruned = apiview.VaultPrune(result, v.State().Location.Kind())
		}
		return shown
	}, send)
}

func (a *API) cancelVaultWork(ctx context.Context, v *vaultpool.Vault, send func(control.Operation) error) error {
	status, err := a.svc.VaultJobs.Cancel(ctx, v)
	if err != nil || send == nil {
		return err
	}
	status.Err = nil // the request has succeeded
	return send(describeOperation(status))
}

package web

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"btrmesh/files/ondisk"
	"btrmesh/internal/parse"
	"btrmesh/internal/problem"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const takeOverLabel = "Take it over from the appliance that writes it, which then stops"

// addVault takes a location of any kind, as hints give it. See addPlace for the forms that start from the kind.
func (s *Server) addVault(r *http.Request) (*form, error) {
	a := &vaultAccess{}
	name := &field{
		Name: "name", Label: "Name", Help: "For example, usb or cloud.", read: into(&a.Name, required), codes: []string{problem.CodeBadName},
	}
	add := func(ctx context.Context) (outcome, error) {
		change, err := s.sendVaultAccess(ctx, a)
		return vaultAdded(change), err
	}
	fields := slices.Concat([]*field{name}, a.locationFields(), a.existingVaultFields(), a.credentialFields())
	return &form{
		Title: "Add a vault", Button: "Add vault",
		Intro: []string{
			"A vault keeps encrypted copies of your shares on any disk, on an SSH server or in an S3 bucket. It needs no second appliance.",
			"Mount the disk or create the bucket first. Next, you get a recovery sheet with the key.",
		},
		Fields: withLocation(param(r, locationInput), fields), warn: s.warnOfTakeover(a), submit: s.submitVault(a, add),
	}, nil
}

// submitVault returns a function that calls add, in a job if it opens an existing vault.
func (s *Server) submitVault(a *vaultAccess, add func(context.Context) (outcome, error)) func(context.Context) (outcome, error) {
	return func(ctx context.Context) (outcome, error) {
		if a.Key == "" { // a new vault has nothing to read, and its sheet must follow
			return add(ctx)
		}
		return s.jobs.run(ctx, "Opening vault "+a.Name, func(ctx context.Context, _ *job) (outcome, error) { return add(ctx) })
	}
}

func vaultAdded(change control.VaultChange) outcome {
	name := change.Vault.Name
	result := outcome{Notice: "Opened vault " + name, next: vaultURL(name), leadsOn: true}
	switch {
	case change.Created:
		result.Notice = "Created vault " + name
	case change.TakeoverPending: // it has only been opened
	case change.PreviousOwner != "":
		result.Notice = "Took over vault " + name + " from " + change.PreviousOwner
	case change.Known:
		result.Notice = "Updated vault " + name
	}
	if change.Sheet != nil {
		result.next = sheetURL(name)
	}
	return withWarnings(result, change.Warnings)
}

func (s *Server) changeVault(r *http.Request) (*form, error) {
	v, err := s.vaultOf(r)
	if err != nil {
		return nil, err
	}
	mustExist := v.Kind != control.VaultAtFriend // a friend's new disk gets a new vault
	a := &vaultAccess{AddVault: control.AddVault{Name: v.Name, MustExist: mustExist}, knownLocation: v.Location}
	fields := append(a.locationFields(), a.credentialFields()...)
	if isRemote(v) {
		fields = append(fields, readDataField(v.ReadData, &a.ReadData))
	}
	if v.Location == "" { // its local files cannot be read
		fields = append(fields, keyField("From the recovery sheet.", into(&a.Key, required)))
	}
	takeOver := checkbox("take-over", takeOverLabel, &a.TakeOver)
	takeOver.Advanced = v.State != control.VaultTakenOver
	change := func(ctx context.Context, _ *job) (outcome, error) {
		change, err := s.sendVaultAccess(ctx, a)
		if err != nil {
			return outcome{}, err
		}
		result := vaultAdded(change)
		result.next = vaultURL(v.Name)
		if change.Vault.Location != v.Location {
			result.Details = append(result.Details, "The location has changed, so print the recovery sheet again.")
		}
		return result, nil
	}
	return &form{
		Title: "Credentials and location of " + v.Name, Button: "Save", warn: s.warnOfTakeover(a),
		Fields: withLocation(cmp.Or(param(r, locationInput), v.Location), append(fields, takeOver)),
		Intro:  []string{"This moves no data. A new location must hold the files of this vault already."},
		submit: func(ctx context.Context) (outcome, error) { return s.jobs.run(ctx, "Opening vault "+v.Name, change) },
	}, nil
}

func readDataField(current bool, to **bool) *field {
	const sample, all = "sample", "all"
	f := &field{
		Name: "reads", Label: "Scheduled checks read", Kind: selectField, Value: sample, Help: "Providers charge for downloads.",
		Options: []option{{sample, "A sample of the data"}, {all, "All data"}},
		read: func(_, text string) error {
			*to = new(text == all)
			return nil
		},
	}
	if current {
		f.Value = all
	}
	return f
}

func (s *Server) confirmVault(v control.Vault) *form {
	req := control.ConfirmVault{Vault: v.Name}
	key := keyField("", into(&req.Key, required))
	key.survivesError = false
	return &form{
		Title: "Confirm the recovery key of " + v.Name, Button: "Confirm key",
		Intro:  []string{"Type the key from the sheet that you printed or wrote down. The vault counts as a copy only after this."},
		Fields: []*field{key},
		submit: func(ctx context.Context) (outcome, error) {
			next, err := s.afterConfirmation(ctx, v)
			if err != nil {
				return outcome{}, err
			}
			_, err = s.API.ConfirmVault(ctx, req)
			return outcome{Notice: "The key is right. Vault " + v.Name + " counts as a copy", next: next}, err
		},
	}
}

func (s *Server) rekeyVault(v control.Vault) *form {
	return &form{
		Title: "Replace the recovery key of " + v.Name + "?", Button: "Make a new key",
		Intro: []string{
			"You get a new recovery sheet. The old key works until you have confirmed the new one.",
			"That helps against a lost sheet, but " + say.RekeyLimits + ".",
		},
		submit: func(ctx context.Context) (outcome, error) {
			change, err := s.API.RekeyVault(ctx, control.RekeyVault{Vault: v.Name})
			unsaid := slices.DeleteFunc(change.Warnings, func(warning string) bool { return warning == say.RekeyLimits })
			return withWarnings(outcome{Notice: "Added a new key to vault " + v.Name, next: sheetURL(v.Name), leadsOn: true}, unsaid), err
		},
	}
}

// afterConfirmation returns the form that protects the shares in a vault. If it is in use, it returns the set-up or its page.
func (s *Server) afterConfirmation(ctx context.Context, v control.Vault) (string, error) {
	tasks, err := s.API.Tasks(ctx, control.TasksRequest{Enabled: true})
	if err != nil {
		return "", err
	}
	stored, err := s.stored()
	if err != nil {
		return "", err
	}
	page := vaultURL(v.Name)
	if stored.SetupStarted {
		page = setupPath
	}
	if slices.ContainsFunc(tasks, func(t control.Task) bool { return t.TargetPool == v.Pool }) {
		return page, nil
	}
	return link(page, "do", "protect", "to", s.API.Name()+":"+v.Pool), nil
}

func (s *Server) checkVault(v control.Vault) *form {
	req := control.CheckVault{Vault: v.Name}
	readAll := checkbox("read-data", "Read all data instead of a sample", &req.ReadData)
	if isRemote(v) {
		readAll.Help = "This downloads " + s.locale().Amount(v.StoredBytes) + ", which a provider may charge for."
	}
	check := func(ctx context.Context, j *job) (outcome, error) {
		if err := s.API.CheckVault(ctx, req, j.follow); err != nil {
			return outcome{}, errors.Join(err, s.stopIfCancelled(ctx, v))
		}
		result := j.Operation().Checked
		if result == nil {
			return outcome{}, errJobCancelled
		}
		return outcome{Notice: s.style().VaultCheck(v.Name, *result)}, nil
	}
	return &form{
		Title: "Check vault " + v.Name, Button: "Check", Fields: []*field{readAll},
		Intro:  []string{"This looks for missing or altered files, and repairs what it can."},
		submit: func(ctx context.Context) (outcome, error) { return s.jobs.run(ctx, "Checking vault "+v.Name, check) },
	}
}

func (s *Server) pruneVault(v control.Vault) *form {
	req := control.PruneVault{Vault: v.Name}
	prune := func(ctx context.Context, j *job) (outcome, error) {
		if err := s.API.PruneVault(ctx, req, j.follow); err != nil {
			return outcome{}, errors.Join(err, s.stopIfCancelled(ctx, v))
		}
		result := j.Operation().Pruned
		if result == nil {
			return outcome{}, errJobCancelled
		}
		return outcome{Notice: s.style().VaultPrune(v.Name, *result, req.DryRun)}, nil
	}
	return &form{
		Title: "Prune vault " + v.Name, Button: "Prune",
		Intro: []string{"This frees the space of the restore points that were deleted. It deletes no restore point."},
		// The dry run reads every directory in the vault, which takes too long for a preview.
		Fields: []*field{checkbox("dry-run", "Only work out how much it would free", &req.DryRun)},
		submit: func(ctx context.Context) (outcome, error) { return s.jobs.run(ctx, "Pruning vault "+v.Name, prune) },
	}
}

func (s *Server) unlockVault(v control.Vault) *form {
	unlock := func(ctx context.Context, _ *job) (outcome, error) {
		change, err := s.API.UnlockVault(ctx, control.UnlockVault{Vault: v.Name})
		return withWarnings(outcome{Notice: say.VaultUnlock(change), next: vaultURL(v.Name)}, change.Warnings), err
	}
	return &form{
		Title: "Unlock vault " + v.Name + "?", Button: "Unlock",
		Intro: []string{
			"This removes the lock that a lost appliance has left, which otherwise expires after 30 minutes.",
			"It takes 15 seconds. If that appliance is still at work in the vault, it stops.",
		},
		submit: func(ctx context.Context) (outcome, error) { return s.jobs.run(ctx, "Unlocking vault "+v.Name, unlock) },
	}
}

// stopIfCancelled stops the check or prune of a job that the user has cancelled. It would otherwise continue unobserved.
func (s *Server) stopIfCancelled(ctx context.Context, v control.Vault) error {
	if !cancelledByUser(ctx) {
		return nil
	}
	return s.API.CheckVault(context.WithoutCancel(ctx), control.CheckVault{Vault: v.Name, Cancel: true}, nil)
}

func (s *Server) stopVaultWork(v control.Vault) *form {
	return &form{
		Title: "Stop checking or pruning vault " + v.Name + "?", Button: "Stop", Intro: []string{"Nothing is lost."},
		submit: func(ctx context.Context) (outcome, error) {
			return done("Stopped the work on vault %s.", v.Name), s.API.CheckVault(ctx, control.CheckVault{Vault: v.Name, Cancel: true}, nil)
		},
	}
}

func (s *Server) removeVault(r *http.Request) (*form, error) {
	name := param(r, "vault")
	isLost := param(r, "lost") != ""
	would, err := s.API.RemoveVault(r.Context(), control.RemoveVault{Vault: name, Lost: isLost, Dry: dryRun})
	if err != nil {
		return nil, err
	}
	intro := s.plannedFacts(would.Plan)
	for _, warning := range would.Warnings {
		intro = append(intro, "Warning: "+s.plain(warning)+".")
	}
	return &form{
		Title: "Remove vault " + name + "?", Button: "Remove vault", Danger: true, Intro: intro, Fields: []*field{confirmation(name)},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.RemoveVault(ctx, control.RemoveVault{Vault: name, Lost: isLost})
			return outcome{Notice: "Removed vault " + name + " and its key", next: "/places"}, err
		},
	}, nil
}

// recoverFromVault takes over a vault, and leads to the form that recovers its shares.
func (s *Server) recoverFromVault(r *http.Request) (*form, error) {
	others, err := s.otherAppliances(r.Context())
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(others, func(a control.Appliance) bool { return a.Name == param(r, "location") }) {
		return s.recoverWith(r, control.RecoveryScope{Sender: param(r, "location")})
	}
	found, _ := s.API.DiskContents(r.Context(), param(r, "location")) // submitting the form reports the error
	if found.Source(false) == ondisk.FromPool {                       // hints have one command for both
		return s.recoverFromDisk(r)
	}
	a := &vaultAccess{AddVault: control.AddVault{MustExist: true, TakeOver: true}}
	asOf := &field{
		Name: "as-of", Label: "As of", Advanced: true, read: into(&a.AsOf, s.moment),
		Help: "If an attacker has deleted or changed the files in a versioned bucket or at a friend's: a time before that, " +
			"such as 2027-01-31 18:00. The vault first returns to its state at that time.",
	}
	incomplete := checkbox("skip-damaged", "Accept an incomplete state", &a.SkipDamaged)
	incomplete.Advanced = true
	incomplete.Help = "A last resort if files of that time have expired. It hides all later files, even intact ones."
	open := func(ctx context.Context, _ *job) (outcome, error) {
		if err := s.checkRecoverable(ctx, *a); err != nil {
			return outcome{}, err
		}
		change, err := s.sendVaultAccess(ctx, a)
		if err != nil {
			return outcome{}, err
		}
		result := vaultAdded(change)
		result.next = link(vaultURL(change.Vault.Name), "do", "recover")
		result.Hints = step.Hints(step.Recover())
		if !change.LastWrittenAt.IsZero() {
			result.Details = append(result.Details, "Its newest restore point is from "+s.locale().When(change.LastWrittenAt)+".")
		}
		return result, nil
	}
	key := keyField("", into(&a.Key, required))
	fields := slices.Concat(a.locationFields(), []*field{key}, a.credentialFields(), []*field{asOf, incomplete})
	return &form{
		Title: "Recover from a vault", Button: "Open the vault",
		Intro: []string{
			"Enter the location and the key from the recovery sheet. You see what the vault holds before anything changes.",
			"If an attacker has emptied the vault, set “As of” under the advanced settings.",
		},
		Fields: withLocation(param(r, locationInput), fields),
		warn:   s.warnOfTakeover(a),
		submit: func(ctx context.Context) (outcome, error) {
			result, err := s.jobs.run(ctx, "Opening the vault", open)
			result.Hints = nil // only the result of a job in the background needs a button to go on
			return result, err
		},
	}, nil
}

// moment validates an optional time.
func (s *Server) moment(what, text string) (string, error) {
	text, err := trimmed(what, text)
	if err != nil || text == "" {
		return "", err
	}
	if _, err := parse.Moment(text, s.API.Now().In(s.Zone())); err != nil {
		return "", problem.Usage("%v.", err)
	}
	return text, nil
}

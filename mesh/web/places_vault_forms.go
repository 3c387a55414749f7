package web

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"btrmesh/files/ondisk"
	"btrmesh/internal/hint"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

const takeOverLabel = "Take it over from the appliance that writes it, which then stops"

// addVault takes a location of any kind, as hints give it. See addPlace for the forms that start from the kind.
func (s *Server) addVault(r *http.Request) (*form.Form, error) {
	a := &vaultAccess{}
	name := &form.Field{
		Name: "name", Label: "Name", Help: "For example, usb or cloud.", Read: form.Into(&a.Name, form.Required),
		Codes: []string{problem.CodeBadName},
	}
	add := func(ctx context.Context) (form.Outcome, error) {
		change, err := s.sendVaultAccess(ctx, a)
		return vaultAdded(change), err
	}
	fields := slices.Concat([]*form.Field{name}, a.locationFields(), a.existingVaultFields(), a.credentialFields())
	return &form.Form{
		Title: "Add a vault", Button: "Add vault",
		Intro: []phrase.Text{
			"A vault keeps encrypted copies of your shares on any disk, on an SSH server or in an S3 bucket. It needs no second appliance.",
			"Mount the disk or create the bucket first. Next, you get a recovery sheet with the key.",
		},
		Fields: withLocation(param(r, locationInput), fields), Warn: s.warnOfTakeover(a), Submit: s.submitVault(a, add),
	}, nil
}

// submitVault returns a function that calls add, in a job if it opens an existing vault.
func (s *Server) submitVault(a *vaultAccess, add func(context.Context) (form.Outcome, error)) func(context.Context) (form.Outcome, error) {
	return func(ctx context.Context) (form.Outcome, error) {
		if a.Key == "" { // a new vault has nothing to read, and its sheet must follow
			return add(ctx)
		}
		return s.jobs.run(ctx, "Opening vault "+a.Name, func(ctx context.Context, _ *job) (form.Outcome, error) { return add(ctx) })
	}
}

func vaultAdded(change control.VaultChange) form.Outcome {
	name := change.Vault.Name
	result := form.Outcome{Notice: phrase.Sprintf("Opened vault %s", name), Next: vaultURL(name), LeadsOn: true}
	switch {
	case change.Created:
		result.Notice = phrase.Sprintf("Created vault %s", name)
	case change.TakeoverPending: // it has only been opened
	case change.PreviousOwner != "":
		result.Notice = phrase.Sprintf("Took over vault %s from %s", name, change.PreviousOwner)
	case change.Known:
		result.Notice = phrase.Sprintf("Updated vault %s", name)
	}
	if change.Sheet != nil {
		result.Next = sheetURL(name)
	}
	return withWarnings(result, change.Warnings)
}

func (s *Server) changeVault(r *http.Request) (*form.Form, error) {
	v, err := s.vaultOf(r)
	if err != nil {
		return nil, err
	}
	mustExist := v.Kind != control.VaultAtFriend // a friend's new disk gets a new vault
	a := &vaultAccess{Name: v.Name, MustExist: mustExist, knownLocation: v.Location}
	fields := append(a.locationFields(), a.credentialFields()...)
	if isRemote(v) {
		fields = append(fields, readDataField(v.ReadData, &a.ReadData))
	}
	if v.Location == "" { // its local files cannot be read
		fields = append(fields, keyField("From the recovery sheet.", form.Into(&a.Key, form.Required)))
	}
	takeOver := form.Checkbox("take-over", takeOverLabel, &a.TakeOver)
	takeOver.Advanced = v.State != control.VaultTakenOver
	change := func(ctx context.Context, _ *job) (form.Outcome, error) {
		change, err := s.sendVaultAccess(ctx, a)
		if err != nil {
			return form.Outcome{}, err
		}
		result := vaultAdded(change)
		result.Next = vaultURL(v.Name)
		if change.Vault.Location != v.Location {
			result.Details = append(result.Details, "The location has changed, so print the recovery sheet again.")
		}
		return result, nil
	}
	return &form.Form{
		Title: "Credentials and location of " + v.Name, Button: "Save", Edits: true, Warn: s.warnOfTakeover(a),
		Fields: withLocation(cmp.Or(param(r, locationInput), v.Location), append(fields, takeOver)),
		Intro:  []phrase.Text{"This moves no data. A new location must hold the files of this vault already."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return s.jobs.run(ctx, "Opening vault "+v.Name, change)
		},
	}, nil
}

func readDataField(current bool, to **bool) *form.Field {
	const sample, all = "sample", "all"
	f := &form.Field{
		Name: "reads", Label: "Scheduled checks read", Kind: form.SelectField, Value: sample, Help: "Providers charge for downloads.",
		Options: []form.Option{{Value: sample, Label: "A sample of the data"}, {Value: all, Label: "All data"}},
		Read: func(_, text string) error {
			*to = new(text == all)
			return nil
		},
	}
	if current {
		f.Value = all
	}
	return f
}

func (s *Server) confirmVault(v control.Vault) *form.Form {
	req := control.ConfirmVault{Vault: v.Name}
	key := keyField("", form.Into(&req.Key, form.Required))
	key.SurvivesError = false
	return &form.Form{
		Title: "Confirm the recovery key of " + v.Name, Button: "Confirm key",
		Intro:  []phrase.Text{"Type the key from the sheet that you printed or wrote down. The vault counts as a copy only after this."},
		Fields: []*form.Field{key},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			next, err := s.afterConfirmation(ctx, v)
			if err != nil {
				return form.Outcome{}, err
			}
			_, err = s.API.ConfirmVault(ctx, req)
			return form.Outcome{Notice: phrase.Sprintf("The key is right. Vault %s counts as a copy", v.Name), Next: next}, err
		},
	}
}

func (s *Server) rekeyVault(v control.Vault) *form.Form {
	return &form.Form{
		Title: "Replace the recovery key of " + v.Name + "?", Button: "Make a new key",
		Intro: []phrase.Text{
			"You get a new recovery sheet. The old key works until you have confirmed the new one.",
			"That helps against a lost sheet, but " + say.RekeyLimits + ".",
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := s.API.RekeyVault(ctx, control.RekeyVault{Vault: v.Name})
			unsaid := slices.DeleteFunc(change.Warnings, func(warning phrase.Text) bool { return warning.String() == say.RekeyLimits })
			return withWarnings(form.Outcome{Notice: phrase.Sprintf("Added a new key to vault %s", v.Name), Next: sheetURL(v.Name), LeadsOn: true},
				unsaid), err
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

func (s *Server) checkVault(v control.Vault) *form.Form {
	req := control.CheckVault{Vault: v.Name}
	readAll := form.Checkbox("read-data", "Read all data instead of a sample", &req.ReadData)
	if isRemote(v) {
		readAll.Help = "This downloads " + s.locale().Amount(v.StoredBytes) + ", which a provider may charge for."
	}
	check := func(ctx context.Context, j *job) (form.Outcome, error) {
		if err := s.API.CheckVault(ctx, req, j.follow); err != nil {
			return form.Outcome{}, errors.Join(err, s.stopIfCancelled(ctx, v))
		}
		result := j.Operation().Checked
		if result == nil {
			return form.Outcome{}, errJobCancelled
		}
		return form.Outcome{Notice: phrase.Of(s.style().VaultCheck(v.Name, *result))}, nil
	}
	return &form.Form{
		Title: "Check vault " + v.Name, Button: "Check", Fields: []*form.Field{readAll},
		Intro: []phrase.Text{"This looks for missing or altered files, and repairs what it can."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return s.jobs.run(ctx, "Checking vault "+v.Name, check)
		},
	}
}

func (s *Server) pruneVault(v control.Vault) *form.Form {
	req := control.PruneVault{Vault: v.Name}
	prune := func(ctx context.Context, j *job) (form.Outcome, error) {
		if err := s.API.PruneVault(ctx, req, j.follow); err != nil {
			return form.Outcome{}, errors.Join(err, s.stopIfCancelled(ctx, v))
		}
		result := j.Operation().Pruned
		if result == nil {
			return form.Outcome{}, errJobCancelled
		}
		return form.Outcome{Notice: phrase.Of(s.style().VaultPrune(v.Name, *result, req.DryRun))}, nil
	}
	return &form.Form{
		Title: "Prune vault " + v.Name, Button: "Prune",
		Intro: []phrase.Text{"This frees the space of the restore points that were deleted. It deletes no restore point."},
		// The dry run reads every directory in the vault, which takes too long for a preview.
		Fields: []*form.Field{form.Checkbox("dry-run", "Only work out how much it would free", &req.DryRun)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return s.jobs.run(ctx, "Pruning vault "+v.Name, prune)
		},
	}
}

func (s *Server) unlockVault(v control.Vault) *form.Form {
	unlock := func(ctx context.Context, _ *job) (form.Outcome, error) {
		change, err := s.API.UnlockVault(ctx, control.UnlockVault{Vault: v.Name})
		return withWarnings(form.Outcome{Notice: phrase.Of(say.VaultUnlock(change)), Next: vaultURL(v.Name)}, change.Warnings), err
	}
	return &form.Form{
		Title: "Unlock vault " + v.Name + "?", Button: "Unlock",
		Intro: []phrase.Text{
			"This removes the lock that a lost appliance has left, which otherwise expires after 30 minutes.",
			"It takes 15 seconds. If that appliance is still at work in the vault, it stops.",
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return s.jobs.run(ctx, "Unlocking vault "+v.Name, unlock)
		},
	}
}

// stopIfCancelled stops the check or prune of a job that the user has cancelled. It would otherwise continue unobserved.
func (s *Server) stopIfCancelled(ctx context.Context, v control.Vault) error {
	if !cancelledByUser(ctx) {
		return nil
	}
	return s.API.CheckVault(context.WithoutCancel(ctx), control.CheckVault{Vault: v.Name, Cancel: true}, nil)
}

func (s *Server) stopVaultWork(v control.Vault) *form.Form {
	return &form.Form{
		Title: "Stop checking or pruning vault " + v.Name + "?", Button: "Stop", Intro: []phrase.Text{"Nothing is lost."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return form.Done("Stopped the work on vault %s.", v.Name), s.API.CheckVault(ctx, control.CheckVault{Vault: v.Name, Cancel: true}, nil)
		},
	}
}

// recoverFromVault takes over a vault, and leads to the form that recovers its shares.
func (s *Server) recoverFromVault(r *http.Request) (*form.Form, error) {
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
	a := &vaultAccess{MustExist: true, TakeOver: true}
	asOf := &form.Field{
		Name: "as-of", Label: "As of", Advanced: true, Read: form.Into(&a.AsOf, s.moment),
		Help: "If an attacker has deleted or changed the files in a versioned bucket or at a friend's: a time before that, " +
			"such as 2027-01-31 18:00. The vault first returns to its state at that time.",
	}
	incomplete := form.Checkbox("skip-damaged", "Accept an incomplete state", &a.SkipDamaged)
	incomplete.Advanced = true
	incomplete.Help = "A last resort if files of that time have expired. It hides all later files, even intact ones."
	open := func(ctx context.Context, _ *job) (form.Outcome, error) {
		if err := s.checkRecoverable(ctx, *a); err != nil {
			return form.Outcome{}, err
		}
		change, err := s.sendVaultAccess(ctx, a)
		if err != nil {
			return form.Outcome{}, err
		}
		result := vaultAdded(change)
		result.Next = link(vaultURL(change.Vault.Name), "do", "recover")
		result.Hints = hint.List{step.Recover()}
		if !change.LastWrittenAt.IsZero() {
			result.Details = append(result.Details, phrase.Sprintf("Its newest restore point is from %s.", s.locale().When(change.LastWrittenAt)))
		}
		return result, nil
	}
	key := keyField("", form.Into(&a.Key, form.Required))
	fields := slices.Concat(a.locationFields(), []*form.Field{key}, a.credentialFields(), []*form.Field{asOf, incomplete})
	return &form.Form{
		Title: "Recover from a vault", Button: "Open the vault",
		Intro: []phrase.Text{
			"Enter the location and the key from the recovery sheet. You see what the vault holds before anything changes.",
			"If an attacker has emptied the vault, set “As of” under the advanced settings.",
		},
		Fields: withLocation(param(r, locationInput), fields),
		Warn:   s.warnOfTakeover(a),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			result, err := s.jobs.run(ctx, "Opening the vault", open)
			result.Hints = nil // only the result of a job in the background needs a button to go on
			return result, err
		},
	}, nil
}

// moment validates an optional time.
func (s *Server) moment(what, text string) (string, error) {
	text, err := form.Trimmed(what, text)
	if err != nil || text == "" {
		return "", err
	}
	if _, err := parse.Moment(text, s.API.Now().In(s.Zone())); err != nil {
		return "", problem.Usage("%v.", err)
	}
	return text, nil
}

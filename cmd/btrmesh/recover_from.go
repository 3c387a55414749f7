package main

import (
	"path/filepath"
	"regexp"
	"strings"

	"btrmesh/certs"
	"btrmesh/files/ondisk"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// openSource prepares the place that --from names, and completes scope. It reports false if a dry run ends with that.
func (s *session) openSource(scope *control.RecoveryScope) (goOn bool, err error) {
	if err := s.rejectEmpty(flagFrom); err != nil {
		return false, err
	}
	from, err := s.locationOf(s.text(flagFrom))
	if err != nil {
		return false, err
	}
	purpose, isCode := certs.PurposeOf(from)
	isInvite := isCode && purpose == certs.ForMesh
	isPlace := s.has(flagTest) && !isCode && !vaultLocation.MatchString(from) && !s.given(flagCredentials)
	isMember := !s.has(flagTest) && !isCode && !strings.ContainsAny(from, ":/") && !s.hasVaultSecrets()
	isVault := !isInvite && !isPlace && !isMember && !s.isPoolToRead(from)
	switch {
	case isVault && s.has(flagTest):
		req, err := s.vaultToRecover(from)
		scope.Vault = &req
		return true, err
	case isVault:
		return s.openVault(from, scope)
	case s.hasVaultSecrets() || s.given(flagAsOf):
		return false, problem.Usage("--key-file, --credentials, --cacert, --ssh-key, --host-key and --as-of " +
			"need the location of a vault in --from.")
	case isInvite:
		scope.Sender, err = s.succeed(from)
		return true, err
	case isPlace:
		scope.Place = from
	case isMember:
		scope.Sender = from
	default:
		scope.Disk = from
	}
	return true, nil
}

// isPoolToRead reports whether a recovery from a location reads a btrfs backup disk.
func (s *session) isPoolToRead(location string) bool {
	if !filepath.IsAbs(location) {
		return false
	}
	if s.forwardedTo != "" { // the disk cannot be inspected from here, but only a vault has a key
		return !s.hasVaultSecrets()
	}
	found, _ := ondisk.Inspect(s.ctx, location) // the daemon may read more, and says what it cannot
	return found.Source(s.hasVaultSecrets()) == ondisk.FromPool
}

// vaultLocation tells a location from the name of a place.
var vaultLocation = regexp.MustCompile(`^(/|(s3|rest|sftp|friend):)|://`)

// succeed is joinAsSuccessor, followed by the claim of --mine. With that, the owner's other appliances pass on their copies too.
func (s *session) succeed(code string) (inviter string, err error) {
	if !s.has(flagMine) {
		return s.joinAsSuccessor(code)
	}
	if s.forwardedTo != "" {
		return "", problem.Fail(problem.CodeLocalOnly, "appliance", s.forwardedTo)
	}
	passphrase, err := s.needPassphrase()
	if err != nil {
		return "", err
	}
	if inviter, err = s.joinAsSuccessor(code); err != nil {
		return "", err
	}
	claimed, err := call(s, control.RouteOwnerClaim, control.ClaimOwner{Passphrase: passphrase, ReceiveInto: s.text(flagPool)})
	if err != nil {
		return "", withPoolFlag(problem.AsError(err))
	}
	lines := []string{"✓ " + claimed.Value.Appliance + " accepts the owner's passphrase."}
	for _, other := range claimed.Value.Replaced {
		if other.Error != nil {
			lines = append(lines, "  "+other.Appliance+" has not passed on its copies yet: "+other.Error.Error())
			lines = append(lines, "  If it is off, it does so when it returns. Repeat this command then, for any share that only it has.")
			continue
		}
		lines = append(lines, "✓ It also replaces "+other.Result.Appliance+" on "+other.Appliance+".")
	}
	return inviter, s.note(lines...)
}

// withPoolFlag makes the error of a claim suggest the flag that recover has for its pool.
func withPoolFlag(e *problem.Error) *problem.Error {
	if len(e.Retries) == 0 {
		return e
	}
	usage := problem.Usage("%s", e.Msg).Hint(hint.Again("--pool", e.Retries[0].Value))
	usage.Facts = e.Facts
	return usage
}

// joinAsSuccessor pairs with the appliance that has printed a code, unless an earlier command has done so. It returns its ID.
func (s *session) joinAsSuccessor(code string) (string, error) {
	if s.dry.DryRun || s.has(flagTest) {
		return "", problem.Usage("the copies behind a code can be seen only after pairing.").
			Hint(hint.PairJoin.ForBlank("CODE").WithBlank("--at", "HOST"))
	}
	if err := checkRequired(s.line, flagAt); err != nil {
		return "", err
	}
	invite, err := certs.ParseInviteFor(certs.ForMesh, code)
	if err != nil {
		return "", problem.Usage("%v.", err)
	}
	members, err := call(s, control.RouteAppliances, control.AppliancesRequest{})
	if err != nil {
		return "", err
	}
	for _, member := range members.Value {
		if id, err := certs.ParseID(member.ID); err == nil && !member.Self && invite.Matches(id) {
			return member.ID, nil
		}
	}
	joined, err := call(s, control.RouteJoin, control.JoinMesh{Code: code, Address: s.text(flagAt)})
	if err != nil {
		return "", err
	}
	return joined.Value.InviterID, s.note("✓ Paired with " + joined.Value.Inviter + ".")
}

// vaultToRecover returns the dry run of taking over a vault, with its secrets.
func (s *session) vaultToRecover(location string) (req control.AddVault, err error) {
	req = control.AddVault{
		Location: location, MustExist: true, TakeOver: true, At: s.text(flagAt), AsOf: s.text(flagAsOf),
		DryRun: true,
	}
	req.SkipDamaged = req.AsOf != "" && s.has(flagSkipDamaged)
	if err := s.readServerFiles(&req); err != nil {
		return control.AddVault{}, err
	}
	if err := s.askForSSHAccess(&req); err != nil {
		return control.AddVault{}, err
	}
	req.Key, err = s.recoveryKey()
	return req, err
}

// openVault takes over a vault. A dry run only puts it into scope.
func (s *session) openVault(location string, scope *control.RecoveryScope) (goOn bool, err error) {
	req, err := s.vaultToRecover(location)
	if err != nil {
		return false, err
	}
	mayAsk := s.interactive() && !s.has(flagYes)
	a, err := call(s, control.RouteVaultAdd, req)
	if err != nil {
		return false, err
	}
	found := a.Value
	isOwn := found.Known && found.PreviousOwner == "" && req.AsOf == ""
	if isOwn && s.dry.DryRun {
		return true, nil
	}
	if !isOwn && !s.dry.DryRun {
		if err := s.checkRecoverable(control.RecoveryScope{Shares: scope.Shares, Vault: &req}); err != nil {
			return false, err
		}
	}
	facts := factLines(s.VaultContents(found))
	switch {
	case s.dry.DryRun && s.json:
		return false, s.raw(a.Raw)
	case s.dry.DryRun:
		scope.Vault = &req
		return true, s.block(append([]string{"Would " + found.Plan.Would.String() + ", and recover from it (nothing changed):"}, facts...)...)
	case mayAsk && (found.PreviousOwner != "" || req.AsOf != ""):
		if err := s.confirm("vault", found.Vault.Name, append([]string{"This will " + found.Plan.Would.String() + "."}, facts...)...); err != nil {
			return false, err
		}
	}
	return true, s.takeOverVault(req)
}

// checkRecoverable fails if a recovery from a vault would restore nothing.
func (s *session) checkRecoverable(scope control.RecoveryScope) error {
	req := control.Recover{Pool: s.text(flagPool), AllowMissing: s.has(flagAllowMissing), SkipDamaged: s.has(flagSkipDamaged), Scope: &scope}
	plan, err := call(s, control.RouteRecoveryPreview, req)
	if err != nil || !plan.Value.Blocked {
		return err
	}
	return control.NothingToRecover(plan.Value)
}

func (s *session) takeOverVault(req control.AddVault) error {
	req.DryRun = false
	a, err := call(s, control.RouteVaultAdd, req)
	if err != nil {
		return err
	}
	return s.note(s.addedVaultLines(a.Value)...)
}

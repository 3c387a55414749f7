package hosting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/caller"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
	"btrmesh/vault/backend"
	"btrmesh/vault/host"
)

// Limits and defaults of a guest.
const (
	DefaultMinKeep = 30 * 24 * time.Hour

	maxMinKeep = 10 * 365 * 24 * time.Hour
	minQuota   = 1 << 20
	maxQuota   = 1 << 60
	maxGuests  = 64
	maxPath    = 1024
)

// Terms are the host's conditions. A nil field keeps the present value.
type Terms struct {
	QuotaBytes     *int64
	MinKeepSeconds *int64
}

func (t Terms) applyTo(g *state.Guest) error {
	if t.QuotaBytes != nil {
		g.QuotaBytes = *t.QuotaBytes
	}
	if g.QuotaBytes < minQuota || g.QuotaBytes > maxQuota {
		return problem.Usage("a guest needs a quota of at least %s, such as %s.", phrase.Size(uint64(minQuota)),
			phrase.Option("--quota 500G", "500 GB"))
	}
	if seconds := t.MinKeepSeconds; seconds != nil {
		if *seconds < 0 || *seconds > int64(maxMinKeep.Seconds()) {
			return problem.Usage("%s must be at most %s.", phrase.Option("--min-keep", "the time to keep deleted files"), quantity.Duration(maxMinKeep))
		}
		g.MinKeep = time.Duration(*seconds) * time.Second
	}
	return nil
}

// Invitation offers a directory to a guest.
type Invitation struct {
	Directory string
	Name      string // empty: the last element of Directory
	Terms
	Life   time.Duration // of the code
	ByRoot bool
	DryRun bool
}

// Invite prepares a directory and returns the code for its guest. Repeating it replaces a code that has not been used.
// A guest whose vault is gone is invited again. It keeps its key, so it keeps its access if the vault returns.
func (svc *Service) Invite(ctx context.Context, req Invitation) (Guest, string, error) {
	svc.changing <- struct{}{}
	defer func() { <-svc.changing }()
	record, err := svc.newGuest(ctx, req)
	if err != nil {
		return Guest{}, "", err
	}
	invite, err := certs.NewInvite(svc.Me)
	if err != nil {
		return Guest{}, "", err
	}
	if record.Ticket, err = state.NewTicket(invite.Key(), svc.Now().Add(req.Life)); err != nil || req.DryRun {
		return Guest{Guest: record}, "", err
	}
	if err := svc.prepare(record.Directory); err != nil {
		return Guest{}, "", problem.Errorf(problem.CodeBadDestination, "cannot prepare %s: %v.", record.Directory, err)
	}
	if err := svc.store(record, "invited"); err != nil {
		return Guest{}, "", err
	}
	invited, err := svc.Guest(ctx, record.Name)
	return invited, invite.CodeFor(certs.ForVault), err
}

func (svc *Service) prepare(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	return host.NewStore(dir, svc.Now).Prepare()
}

// newGuest validates an invitation.
func (svc *Service) newGuest(ctx context.Context, req Invitation) (state.Guest, error) {
	if !filepath.IsAbs(req.Directory) || len(req.Directory) > maxPath || strings.ContainsFunc(req.Directory, unicode.IsControl) {
		return state.Guest{}, problem.Usage("the directory of a guest is an absolute path of at most %d bytes.", maxPath)
	}
	dir := filepath.Clean(req.Directory)
	record := state.Guest{Name: cmp.Or(req.Name, filepath.Base(dir)), Directory: dir, MinKeep: DefaultMinKeep, Invited: svc.Now()}
	if earlier, ok := svc.find(func(g state.Guest) bool { return g.Directory == dir }); ok {
		if err := earlier.checkNeedsCode(ctx); err != nil {
			return state.Guest{}, err
		}
		record = earlier.record
	}
	if err := certs.CheckName(record.Name); err != nil {
		return state.Guest{}, fail.BadName("a guest", record.Name, err, hint.Again("--name", "NAME"))
	}
	if err := req.applyTo(&record); err != nil {
		return state.Guest{}, err
	}
	if err := svc.checkOthers(record); err != nil {
		return state.Guest{}, err
	}
	if err := svc.CheckDirectory(dir, req.ByRoot || svc.belongsToCaller(ctx, dir)); err != nil {
		return state.Guest{}, err
	}
	point, err := btrfs.MountPoint(dir)
	if err != nil {
		return state.Guest{}, problem.Errorf(problem.CodeBadDestination, "%v.", err)
	}
	if err := checkStillMounted(record, point); err != nil {
		return state.Guest{}, err
	}
	record.MountPoint = point
	return record, checkContents(dir)
}

// belongsToCaller reports whether the user who sent a request owns dir or could create it.
func (svc *Service) belongsToCaller(ctx context.Context, dir string) bool {
	user, isKnown := caller.Of(ctx)
	if !isKnown {
		return false
	}
	// The first invitation has created the directory as root.
	_, isRepeated := svc.find(func(g state.Guest) bool { return g.Directory == dir })
	if isRepeated && isRealDirectory(dir) && user.MayWriteIn(filepath.Dir(dir)) {
		return true
	}
	return user.Owns(dir) || user.MayCreate(dir)
}

// isRealDirectory reports whether path is a directory, and no link to one.
func isRealDirectory(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir()
}

// checkNeedsCode fails if a guest has used its code, unless its vault is gone.
func (g guest) checkNeedsCode(ctx context.Context) error {
	if g.record.Key.IsZero() {
		return nil
	}
	switch trouble := g.problem(ctx); {
	case errors.Is(trouble, host.ErrNotThere):
		return nil
	case trouble != nil:
		return problem.Errorf(problem.CodeVaultExists, "%s belongs to guest %s, and cannot be used: %v.",
			g.record.Directory, g.record.Name, trouble).
			Hint(hint.Status)
	}
	return problem.Errorf(problem.CodeVaultExists, "%s holds the vault of guest %s, who needs no new code.", g.record.Directory, g.record.Name).
		Hint(hint.GuestLimit.For(g.record.Name).WithBlank("--quota", "SIZE").Intro("to change its limits"))
}

// checkStillMounted fails if the directory of a guest would now be on the file system beneath its former one.
func checkStillMounted(g state.Guest, mountPoint string) error {
	isBeneath := mountPoint != g.MountPoint && strings.HasPrefix(g.MountPoint, strings.TrimSuffix(mountPoint, "/")+"/")
	if !isBeneath {
		return nil
	}
	return problem.Errorf(problem.CodePoolAbsent, "the disk of guest %s is not mounted at %s. Nothing was written.", g.Name, g.MountPoint).
		Hint(hint.Shell("sudo mount %s", g.MountPoint)).
		Hint(hint.GuestEnd.For(g.Name).Intro("to host the guest on another disk, first"))
}

// checkOthers fails if a new guest would share a name or a directory with another.
func (svc *Service) checkOthers(record state.Guest) error {
	all := svc.snapshot()
	for _, g := range all {
		other := g.record
		switch {
		case other.Directory == record.Directory: // invited again
		case nesting.Contains(other.Directory, record.Directory), nesting.Contains(record.Directory, other.Directory):
			return problem.Errorf(problem.CodeBadDestination, "%s overlaps the directory of guest %s.", record.Directory, other.Name)
		case other.Name == record.Name:
			return problem.Errorf(problem.CodeNameTaken, "another guest is called %s. Choose %s.", record.Name,
				phrase.Option("a name with --name", "another name"))
		}
	}
	isNew := !slices.ContainsFunc(all, func(g guest) bool { return g.record.Directory == record.Directory })
	if isNew && len(all) >= maxGuests {
		return problem.Usage("an appliance has at most %d guests.", maxGuests)
	}
	return nil
}

// repositoryEntries are all that a vault has at its top. A guest could delete any file in them.
var repositoryEntries = append(backend.TopEntries(), "deleted", "incoming", host.MarkerName, "lost+found")

// checkContents accepts a missing or empty directory, or a vault that was hosted or has been copied there.
func checkContents(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return problem.Errorf(problem.CodeBadDestination, "%v.", err)
	}
	var names []string
	for _, entry := range entries {
		if entry.Name() != "lost+found" {
			names = append(names, entry.Name())
		}
	}
	hasOthers := slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(repositoryEntries, name) })
	isVault := slices.Contains(names, host.MarkerName) || slices.Contains(names, "keys") && !hasOthers
	if len(names) > 0 && !isVault {
		return problem.Errorf(problem.CodeBadDestination, "%s is not empty, and holds no vault. Choose a new or empty directory.", dir)
	}
	return nil
}

// store needs svc.changing.
func (svc *Service) store(record state.Guest, change string) error {
	if err := svc.Store.Update(func(tx *state.Tx) error { return tx.PutGuest(record) }); err != nil {
		return fmt.Errorf("store guest %s: %w", record.Name, err)
	}
	svc.put(record)
	event.GuestChanged(record.Name, change).Publish(svc.Log)
	svc.Changed()
	return nil
}

// Guest returns the guest with a name.
func (svc *Service) Guest(ctx context.Context, name string) (Guest, error) {
	g, ok := svc.find(func(g state.Guest) bool { return g.Name == name })
	if !ok {
		return Guest{}, fail.GuestNotFound(name)
	}
	return g.describe(ctx), nil
}

// Limit changes the terms of a guest. A smaller quota deletes nothing.
func (svc *Service) Limit(ctx context.Context, name string, terms Terms, isDry bool) (Guest, error) {
	svc.changing <- struct{}{}
	defer func() { <-svc.changing }()
	g, err := svc.Guest(ctx, name)
	if err != nil {
		return Guest{}, err
	}
	if err := terms.applyTo(&g.Guest); err != nil || isDry {
		return g, err
	}
	svc.update(name, func(g *guest) { g.expired = time.Time{} })
	return g, svc.store(g.Guest, "limits changed")
}

// End forgets a guest and closes its connections. Its files stay.
func (svc *Service) End(ctx context.Context, name string, isDry bool) (Guest, error) {
	svc.changing <- struct{}{}
	defer func() { <-svc.changing }()
	g, err := svc.Guest(ctx, name)
	if err != nil || isDry {
		return g, err
	}
	if err := svc.Store.Update(func(tx *state.Tx) error { return tx.DeleteGuest(name) }); err != nil {
		return Guest{}, fmt.Errorf("delete guest %s: %w", name, err)
	}
	svc.update(name, func(g *guest) {
		for c := range g.conns {
			c.hangUp()
		}
		delete(svc.guests, name)
	})
	event.GuestChanged(name, "ended").Publish(svc.Log)
	svc.Changed()
	return g, nil
}

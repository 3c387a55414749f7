package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"btrmesh/files/browse"
	"btrmesh/files/ondisk"
	"btrmesh/internal/hint"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh"
	"btrmesh/mesh/core/control"
)

func fromFlags() []cli.Flag {
	return []cli.Flag{
		flagFrom.define("read the vault or backup disk at `LOCATION`, without a daemon"),
		flagKeyFile.define("read the recovery key of that vault from `FILE` instead of stdin"),
		credentialsFlag(),
		caCertFlag(),
		sshKeyFlag(),
		hostKeyFlag(),
		flagFromDisk.define("read the replicas in the pool mounted at `PATH`, without a daemon"),
	}
}

// readsBackup reports whether a command with fromFlags works without the daemon.
func (s *session) readsBackup() bool { return s.given(flagFrom) || s.given(flagFromDisk) }

// runWithFrom runs a command that has fromFlags.
func (s *session) runWithFrom(run func(*session) error) error {
	if err := s.rejectEmpty(flagFrom, flagFromDisk); err != nil {
		return err
	}
	switch {
	case s.given(flagFrom) && s.given(flagFromDisk):
		return problem.Usage("give either --from or --from-disk.")
	case !s.readsBackup() && s.hasVaultSecrets():
		return problem.Usage("--key-file, --credentials, --cacert, --ssh-key and --host-key need --from.")
	}
	err := run(s)
	if err != nil && s.readsBackup() && s.ctx.Err() != nil {
		err = problem.Errorf(problem.CodeInterrupted, "interrupted.")
	}
	if s.backup == nil {
		return err
	}
	defer s.backup.Close() //nolint:errcheck // opened for reading
	if e, isExplained := errors.AsType[*problem.Error](err); isExplained {
		for i, h := range e.Hints {
			e.Hints[i] = s.hintForBackup(h)
		}
	}
	if err == nil && slices.ContainsFunc(s.backup.Gaps, func(gap problem.Silence) bool { return gap.Incomplete }) {
		return problem.Errorf(problem.CodeRestoreIncomplete, "some snapshots in %s cannot be read, so a newer version may exist.",
			s.backup.Location)
	}
	return err
}

func (s *session) hasVaultSecrets() bool {
	return s.given(flagKeyFile) || s.given(flagCredentials) || s.given(flagCACert) || s.given(flagSSHKey) || s.given(flagHostKey)
}

// fileCommands are the commands that can read a backup.
var fileCommands = hint.List{hint.Restore, hint.FileFind, hint.FileLs, hint.FileVersions}

// hintForBackup makes a hint read the same place as this command.
func (s *session) hintForBackup(h hint.Hint) hint.Hint {
	if !slices.ContainsFunc(fileCommands, h.Is) {
		return h
	}
	for _, flag := range []textFlag{flagFrom, flagFromDisk, flagKeyFile, flagCredentials, flagCACert, flagSSHKey, flagHostKey} {
		if s.given(flag) {
			h = h.WithFlags(hint.NewFlag("--"+flag.name(), s.text(flag)))
		}
	}
	if os.Geteuid() != 0 {
		return h.AsUser()
	}
	return h
}

var remoteLocation = regexp.MustCompile(`^[a-z0-9]+:`)

// openBackup opens the place that --from or --from-disk names.
func (s *session) openBackup() (*browse.Backup, error) {
	if s.given(flagFromDisk) {
		return s.openDisk(s.text(flagFromDisk))
	}
	from := parse.Address(s.text(flagFrom))
	isOnServer := s.given(flagCredentials) && !filepath.IsAbs(from)
	if isOnServer || remoteLocation.MatchString(from) {
		return s.openVaultBackup(from)
	}
	dir, err := filepath.Abs(from)
	if err != nil {
		return nil, err
	}
	found, err := ondisk.Inspect(s.ctx, dir)
	switch source := found.Source(s.hasVaultSecrets()); {
	case source == ondisk.FromPool:
		return s.openDisk(dir)
	case source == ondisk.FromVault:
		return s.openVaultBackup(found.Vaults[0].Dir)
	case source == ondisk.SeveralVaults:
		return nil, s.withVaultsIn(dir, problem.Errorf(problem.CodeVaultNotFound, "%s holds several vaults. Name one of them.", dir))
	case errors.Is(err, fs.ErrPermission):
		return nil, problem.Errorf(problem.CodeNeedsRoot, "you may not read %s.", dir).Hint(s.lineFrom(dir))
	case err != nil:
		return nil, problem.Errorf(problem.CodeVaultNotFound, "%s cannot be read: %v.", dir, err)
	}
	return nil, problem.Errorf(problem.CodeVaultNotFound, "there is no vault or backup disk at %s.", dir).
		Fact("give the location on the recovery sheet, or the mount point of its disk; mount the disk first")
}

func (s *session) openVaultBackup(location string) (*browse.Backup, error) {
	access := control.AddVault{Location: location}
	if err := s.readServerFiles(&access); err != nil {
		return nil, err
	}
	askKey := sync.OnceValues(s.recoveryKey)
	var backup *browse.Backup
	err := s.withSSHPrompts(&access, func() (err error) {
		backup, err = mesh.ReadVault(s.ctx, access, askKey)
		return err
	})
	return backup, err
}

func (s *session) openDisk(dir string) (*browse.Backup, error) {
	if s.hasVaultSecrets() {
		return nil, s.withVaultsIn(dir, problem.Usage("a backup disk takes no --key-file, --credentials, --cacert, --ssh-key or --host-key."))
	}
	ctx, gaps := problem.WithSilences(s.ctx)
	disk, err := browse.OpenDisk(ctx, dir)
	if err != nil {
		return nil, s.withVaultsIn(dir, problem.AsError(err))
	}
	backup := disk.Backup()
	backup.Gaps = gaps()
	return backup, nil
}

// withVaultsIn makes an error lead to the vaults that are at dir or directly below it, if there are any.
func (s *session) withVaultsIn(dir string, e *problem.Error) *problem.Error {
	found, _ := ondisk.Inspect(s.ctx, dir) // e says why dir cannot be used
	if vaults := found.Dirs(); len(vaults) > 0 {
		e.Facts = phrase.Each(each(vaults, func(vault string) string { return vault + " holds a vault, which --from reads with its recovery key" }))
		e.Hints = nil
		for _, vault := range vaults {
			e = e.Hint(s.lineFrom(vault))
		}
	}
	return e
}

// lineFrom returns the typed command for root, with --from location in place of its --from or --from-disk.
func (s *session) lineFrom(location string) hint.Hint {
	line := slices.Clone(lineOf(s.line))
	i := slices.IndexFunc(line, fromWord.MatchString)
	end := min(i+2, len(line))
	if strings.Contains(line[i], "=") {
		end = i + 1
	}
	return hint.Line(slices.Replace(line, i, end, "--from", location)[1:])
}

var fromWord = regexp.MustCompile(`^--?from(-disk)?(=|$)`)

package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/fail"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/problem"
	"btrmesh/internal/textfile"
	"btrmesh/mesh/core/control"
	"btrmesh/vault/recoverykey"
	"btrmesh/vault/sftp"
)

const (
	flagCredentials textFlag = "credentials"
	flagCACert      textFlag = "cacert"
	flagSSHKey      textFlag = "ssh-key"
	flagHostKey     textFlag = "host-key"
	flagKeyFile     textFlag = "key-file"
	flagAsOf        textFlag = "as-of"
	flagReadData    boolFlag = "read-data"
	flagTakeOver    boolFlag = "take-over"
)

// maxCredentialsBytes limits the files that --credentials and --key-file name.
const maxCredentialsBytes = 16 << 10

func credentialsFlag() cli.Flag {
	return flagCredentials.define("read the login of a bucket or a server from `FILE`")
}

func caCertFlag() cli.Flag {
	return flagCACert.define("trust the private CA or self-signed certificate in the PEM `FILE` for that server")
}

func sshKeyFlag() cli.Flag {
	return flagSSHKey.define("log in to an SSH server with the private key in `FILE`")
}

func hostKeyFlag() cli.Flag {
	return flagHostKey.define("trust the SSH server whose key has this `FINGERPRINT`, instead of asking")
}

// fileOf returns the content of the file that a flag names. An error omits the path, which may be a secret that was
// typed in its place, and wraps fs.ErrNotExist if the file is missing.
func (s *session) fileOf(flag textFlag) (string, error) {
	content, err := readAtMost(s.text(flag), maxCredentialsBytes+1)
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		err = failure.Err
	}
	switch {
	case err != nil:
		return "", errors.Join(fail.Unreadable(problem.Usage("cannot read --%s: %v.", flag, err), err), err)
	case len(content) == 0:
		return "", problem.Usage("the file of --%s is empty.", flag)
	case len(content) > maxCredentialsBytes:
		return "", problem.Usage("the file of --%s is larger than %d bytes.", flag, maxCredentialsBytes)
	}
	return textfile.Decode(content), nil
}

func readAtMost(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // only read
	return io.ReadAll(io.LimitReader(f, limit))
}

// readServerFiles adds --host-key and the contents of --credentials, --ssh-key and --cacert to a request that has its location.
func (s *session) readServerFiles(req *control.AddVault) (err error) {
	if err := s.rejectEmpty(flagHostKey); err != nil {
		return err
	}
	req.HostKey = s.text(flagHostKey)
	switch {
	case s.given(flagSSHKey) && s.given(flagCredentials):
		return problem.Usage("give either --ssh-key or --credentials.")
	case s.given(flagSSHKey) && !strings.HasPrefix(req.Location, sftp.Scheme):
		return problem.Usage("--ssh-key needs a location of the form sftp:USER@HOST:PATH.")
	case s.given(flagSSHKey):
		if req.Credentials, err = s.fileOf(flagSSHKey); err != nil {
			return err
		}
	case s.given(flagCredentials):
		if req.Credentials, err = s.fileOf(flagCredentials); err != nil {
			return err
		}
	}
	if s.given(flagCACert) {
		req.CACert, err = s.fileOf(flagCACert)
	}
	return err
}

// recoveryKey reads a key from --key-file, or else from stdin.
func (s *session) recoveryKey() (string, error) {
	if s.given(flagKeyFile) {
		return s.fileOf(flagKeyFile)
	}
	return s.withoutEcho("Recovery key", s.typedKey)
}

// typedKey reads a key or a saved sheet from stdin.
func (s *session) typedKey() (string, error) {
	key, err := s.typed()
	if err == nil && strings.TrimSpace(key) == "" {
		return "", problem.Errorf(problem.CodeKeyNeeded, "no recovery key was given. Type it, or use --key-file.")
	}
	if startsSheet := strings.Contains(key, "RECOVERY SHEET") || strings.HasPrefix(key, "✓ "); err == nil && startsSheet {
		return s.restOfSheet(key)
	}
	return key, err
}

// restOfSheet reads a saved sheet from stdin up to its key.
func (s *session) restOfSheet(text string) (string, error) {
	const maxLines = 20
	for n := 0; n < maxLines && !recoverykey.IsSheet(text); n++ {
		line, err := s.typed()
		if err != nil {
			return "", err
		}
		text += "\n" + line
	}
	return text, nil
}

// keyForAdding returns the key that goes with a request to add a vault, or "" to let the daemon choose. The request must
// be a dry run, which tells whether the vault is new.
func (s *session) keyForAdding(dry control.AddVault) (string, error) {
	if s.given(flagKeyFile) {
		key, err := s.fileOf(flagKeyFile)
		if !errors.Is(err, fs.ErrNotExist) {
			return key, err
		}
		return s.createKeyFile(dry, err)
	}
	if !s.interactive() {
		return "", nil
	}
	if _, err := call(s, control.RouteVaultAdd, dry); err == nil || problem.AsError(err).Code != problem.CodeKeyNeeded {
		return "", err
	}
	return s.recoveryKey()
}

// createKeyFile writes a new key before the vault exists. If the vault is not new, it returns missing instead.
func (s *session) createKeyFile(dry control.AddVault, missing error) (string, error) {
	a, err := call(s, control.RouteVaultAdd, dry)
	switch {
	case err != nil && problem.AsError(err).Code != problem.CodeKeyNeeded:
		return "", err
	case !a.Value.Created:
		return "", missing
	}
	return s.newKeyInFile()
}

// newKeyInFile generates a key and, except in a dry run, writes it to --key-file.
func (s *session) newKeyInFile() (string, error) {
	if err := container.CheckPersistent(s.text(flagKeyFile)); err != nil {
		return "", fail.NotPersistent("the key", s.text(flagKeyFile), err)
	}
	key := recoverykey.New().Text()
	if s.dry.DryRun {
		return key, nil
	}
	if err := writeNewFile(s.text(flagKeyFile), key+"\n"); err != nil {
		return "", problem.Usage("cannot create --key-file: %v.", err)
	}
	return key, nil
}

// writeNewFile durably creates a file that only its owner can read.
func writeNewFile(path, content string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(content)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

package main

import (
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/vault/sftp"
)

// askForSSHAccess completes the dry run of adding a vault with the answers that its SSH server needs, if someone can give them.
func (s *session) askForSSHAccess(dry *control.AddVault) error {
	if !s.interactive() || !strings.HasPrefix(dry.Location, sftp.Scheme) {
		return nil
	}
	return s.withSSHPrompts(dry, func() error {
		_, err := call(s, control.RouteVaultAdd, *dry)
		if err != nil && slices.Contains([]string{problem.CodeKeyNeeded, problem.CodeWrongKey}, problem.AsError(err).Code) {
			return nil // the login works, and the recovery key follows
		}
		return err
	})
}

// withSSHPrompts repeats try while it fails for lack of a host key or a login, and adds the owner's answers to req.
// It asks for nothing that a flag has given. --yes confirms no host key.
func (s *session) withSSHPrompts(req *control.AddVault, try func() error) error {
	const maxLogins = 3 // servers ban a client after a few failures
	hasLogin := req.Credentials != ""
	for logins := 0; ; {
		err := try()
		if err == nil || !s.interactive() {
			return err
		}
		switch refusal := problem.AsError(err); {
		case refusal.Code == problem.CodeHostKeyNeeded && req.HostKey == "":
			req.HostKey = refusal.Args[problem.ArgHostKey]
			err = s.agree(promptLines(refusal))
		case refusal.Code == problem.CodeLoginNeeded && !hasLogin && logins < maxLogins:
			logins++
			req.Credentials, err = s.askForLogin(refusal)
		}
		if err != nil {
			return err
		}
	}
}

// askForLogin returns the credentials for a password, or "" to try the daemon's key again.
func (s *session) askForLogin(refusal *problem.Error) (string, error) {
	prompt := "Password"
	if refusal.Args[problem.ArgPublicKey] != "" {
		prompt = "Press Enter when that is done, or type the account's password instead"
	}
	password, err := s.hiddenInput(plain(promptLines(refusal)...) + prompt)
	if err != nil || password == "" {
		return "", err
	}
	return sftp.PasswordCredentials(password), nil
}

// promptLines returns an error without its hints, which the prompt replaces.
func promptLines(e *problem.Error) []string {
	lines := []string{e.Msg.String()}
	for _, fact := range e.Facts {
		lines = append(lines, "  "+fact.String())
	}
	return lines
}

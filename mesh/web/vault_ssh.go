package web

import (
	"strings"

	"btrmesh/internal/vault/sftp"
	"btrmesh/mesh/control"
)

func (a *vaultAccess) isSSH() bool { return strings.HasPrefix(a.Location, sftp.Scheme) }

func (a *vaultAccess) sshPasswordField() *field {
	help := "Only for an SSH server. Leave it empty to get a key that you install on the server."
	if strings.HasPrefix(a.knownLocation, sftp.Scheme) {
		help = "Leave it empty to keep the present login."
	}
	return &field{
		Name: "ssh-password", Label: "SSH password", Kind: secretField, OneOfSeveral: true, Help: help,
		codes: []string{control.CodeLoginNeeded}, survivesError: true,
		read: func(_, password string) error {
			if password == "" {
				return nil
			}
			return a.setSSHLogin(sftp.PasswordCredentials(password))
		},
	}
}

func (a *vaultAccess) sshKeyField() *field {
	return &field{
		Name: "ssh-key", Label: "SSH private key", Kind: linesField, Advanced: true,
		Help:    "Instead of the password: the text of a key file without a passphrase.",
		conceal: func(string) bool { return true }, survivesError: true,
		read: func(_, key string) error {
			if key == "" {
				return nil
			}
			return a.setSSHLogin(strings.TrimSpace(key) + "\n")
		},
	}
}

func (a *vaultAccess) setSSHLogin(credentials string) error {
	if !a.isSSH() {
		return control.Usage("this is only for a location of the form sftp:USER@HOST:PATH.")
	}
	if a.Credentials != "" {
		return control.Usage("enter either a password or a private key.")
	}
	if _, err := sftp.ParseLogin([]byte(credentials)); err != nil {
		return control.Usage("%v.", err)
	}
	a.Credentials = credentials
	return nil
}

func (a *vaultAccess) hostKeyField() *field {
	return &field{
		Name: "host-key", Label: "Host key", Advanced: !strings.HasPrefix(a.knownLocation, sftp.Scheme),
		Help: "To confirm an SSH server, enter its fingerprint, which begins with SHA256. A recovery sheet has it too.",
		read: into(&a.HostKey, trimmed), codes: []string{control.CodeHostKeyNeeded},
	}
}

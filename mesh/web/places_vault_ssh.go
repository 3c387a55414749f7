package web

import (
	"cmp"
	"net/netip"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
	"btrmesh/vault/sftp"
)

func (a *vaultAccess) isSSH() bool { return storageOf(a.Location) == onSSHServer }

// sshAccountFields take the place of the locationFields in the form for an SSH server. folder is the proposed path.
func (a *vaultAccess) sshAccountFields(folder string) (server, user, path *form.Field) {
	var at sftp.Location
	server = &form.Field{
		Name: "server", Label: "Server", Help: "Its name or address, and its port unless that is 22: box.example.org:23.",
		Codes: []string{problem.CodePoolAbsent}, Conceal: hasPassword,
		Read: func(_, text string) (err error) {
			at.Account, err = parseSSHServer(strings.TrimSpace(text))
			a.Location = at.String() // the fields for the login check its kind
			return err
		},
	}
	user = &form.Field{Name: "user", Label: "User name", Read: func(what, text string) (err error) {
		at.User, err = form.Required(what, cmp.Or(strings.TrimSpace(text), at.User))
		return err
	}}
	path = &form.Field{
		Name: "folder", Label: "Folder", Value: folder, Default: folder, Codes: []string{problem.CodeVaultNotFound},
		Help: "In the account's home, unless it starts with a slash. A Synology needs /SHARED-FOLDER/" + folder + ".",
		Read: func(_, text string) error {
			at.Path = strings.TrimSpace(text)
			a.Location = at.String()
			if at.Host == "" || at.User == "" { // their fields have the error
				return nil
			}
			if _, err := sftp.ParseLocation(a.Location); err != nil {
				return problem.Usage("%v.", err)
			}
			return nil
		},
	}
	return server, user, path
}

// hasPassword reports whether the address of a server may have been typed as USER:PASSWORD@HOST.
func hasPassword(server string) bool {
	return strings.Contains(server[:max(0, strings.LastIndex(server, "@"))], ":")
}

// parseSSHServer reads [USER@]HOST[:PORT]. Its error does not repeat the text.
func parseSSHServer(text string) (sftp.Account, error) {
	at := strings.LastIndex(text, "@")
	user, address := text[:max(0, at)], text[at+1:]
	if ip, err := netip.ParseAddr(address); err == nil && ip.Is6() {
		address = "[" + address + "]"
	}
	parsed, err := sftp.ParseLocation(sftp.Scheme + "//user@" + address + "/folder")
	if err != nil || hasPassword(text) || strings.Contains(address, "/") {
		return sftp.Account{}, problem.Usage("enter only the server's name or address, such as box.example.org or 192.0.2.7:2222.")
	}
	parsed.User = user
	return parsed.Account, nil
}

var onlySSH = []storageKind{onSSHServer}

func (a *vaultAccess) sshPasswordField() *form.Field {
	help := "Only for an SSH server. Leave it empty to get a key that you install on the server."
	if strings.HasPrefix(a.knownLocation, sftp.Scheme) {
		help = "Leave it empty to keep the present login."
	}
	return &form.Field{
		Name: "ssh-password", Label: "SSH password", Kind: form.SecretField, OneOfSeveral: true, Help: help,
		Codes: []string{problem.CodeLoginNeeded}, Ask: askToInstallKey, SurvivesError: true, Variants: onlySSH,
		Read: func(_, password string) error {
			if password == "" {
				return nil
			}
			return a.setSSHLogin(sftp.PasswordCredentials(password))
		},
	}
}

func (a *vaultAccess) sshKeyField() *form.Field {
	return &form.Field{
		Name: "ssh-key", Label: "SSH private key", Kind: form.LinesField, Advanced: true,
		Help:    "Instead of the password: the text of a key file without a passphrase.",
		Conceal: func(string) bool { return true }, SurvivesError: true, Variants: onlySSH,
		Read: func(_, key string) error {
			if key == "" {
				return nil
			}
			return a.setSSHLogin(strings.TrimSpace(key) + "\n")
		},
	}
}

func (a *vaultAccess) setSSHLogin(credentials string) error {
	if !a.isSSH() {
		return problem.Usage("this is only for a location of the form sftp:USER@HOST:PATH.")
	}
	if a.Credentials != "" {
		return problem.Usage("enter either a password or a private key.")
	}
	if _, err := sftp.ParseLogin([]byte(credentials)); err != nil {
		return problem.Usage("%v.", err)
	}
	a.Credentials = credentials
	return nil
}

const hostKeyInput = "host-key"

func (a *vaultAccess) hostKeyField() *form.Field {
	return &form.Field{
		Name: hostKeyInput, Label: "Host key", Advanced: true, Variants: onlySSH,
		Help: "The fingerprint of the SSH server, if you know it. It begins with SHA256, and a recovery sheet has it.",
		Read: form.Into(&a.HostKey, form.Trimmed), Codes: []string{problem.CodeHostKeyNeeded}, Ask: a.askForHostKey,
	}
}

// askForHostKey asks whether the fingerprint that a server has shown is its own.
func (a *vaultAccess) askForHostKey(refusal *problem.Error) *form.Question {
	fingerprint := refusal.Args[problem.ArgHostKey]
	at, err := sftp.ParseLocation(a.Location)
	if err != nil || fingerprint == "" {
		return nil
	}
	q := &form.Question{
		Title: "Is this the fingerprint of " + at.Host + "?", Code: []string{fingerprint}, Button: "Yes, this is its fingerprint",
		Text:  "It identifies the server. Your login is sent only after you confirm it.",
		Param: form.AnswerParam(hostKeyInput), Answer: fingerprint,
	}
	known, _ := sftp.ParseLocation(a.knownLocation) // the zero value for another kind of storage
	if expectedAnother := a.HostKey != "" || known.Address() == at.Address(); expectedAnother {
		q.Text = refusal.Msg
		q.Danger = true
		q.Advice = []form.Advice{{Text: "The server may have been reinstalled, or another machine may be posing as it"}}
	}
	q.Advice = append(q.Advice, form.Advice{
		Text: "Compare it with the provider's fingerprints, or run this on the server", Command: sftp.ShowFingerprints,
	})
	return q
}

// askToInstallKey shows the public key that a server does not accept yet. It returns nil for a refused password.
func askToInstallKey(refusal *problem.Error) *form.Question {
	if refusal.Args[problem.ArgPublicKey] == "" || len(refusal.Facts) < 2 {
		return nil
	}
	return &form.Question{
		Title: "Add this key on the server", Text: phrase.Sprintf("%s %s", refusal.Msg, say.Capital(refusal.Facts[0].String())),
		Code:   phrase.Strings(refusal.Facts[1:]),
		Advice: []form.Advice{{Text: "To log in with a password instead, enter it below"}}, Button: "Try again",
	}
}

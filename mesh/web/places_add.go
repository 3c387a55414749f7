package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
	"btrmesh/state/task"
)

// addPlace asks for the kind of a new place. The forms of the kinds return to the page that offered it.
func (*Server) addPlace(r *http.Request) (*form.Form, error) {
	here := func(action string) string { return link(r.URL.EscapedPath(), "do", action) }
	return &form.Form{
		Title: "Add a place", Intro: []phrase.Text{"Where do you want to keep copies of your shares?"},
		Branches: []form.Branch{
			{Icon: "usb", Label: "USB disk", Help: "Plugged into this appliance. Several can take turns.", URL: here("add-disk")},
			{Icon: "nas", Label: "Another NAS", Help: "It runs btrmesh too, and can take over your shares.", URL: "/appliances#pair"},
			{Icon: "globe", Label: "SSH server", Help: "An old NAS, a rented storage box, or any account with SFTP.", URL: here("add-ssh")},
			{Icon: "vault", Label: "S3 bucket", Help: "Storage that you rent from a cloud provider.", URL: here("add-bucket")},
			{
				Icon: "shield", Label: "A friend's NAS", Help: "Your friend runs btrmesh, and has sent you an invitation.",
				URL: here("add-friend-vault"),
			},
			{Icon: "folder", Label: "Folder", Help: "On a disk or a network share that is mounted here.", URL: here("add-folder")},
			{Icon: "swap", Label: "REST server", Help: "A server for restic's REST protocol.", URL: here("add-rest")},
		},
		Submit: func(context.Context) (form.Outcome, error) {
			return form.Outcome{}, problem.Usage("choose the kind of place.")
		},
	}, nil
}

// vaultKindForm is the part of the form for a new vault that depends on its storage.
type vaultKindForm struct {
	title, intro, button string
	name                 string        // proposed for the vault
	fields               []*form.Field // they fill access
	access               *vaultAccess
}

func (s *Server) addSSHServer(r *http.Request) (*form.Form, error) {
	a := &vaultAccess{}
	password := a.sshPasswordField()
	password.Label = "Password"
	password.Help = "Leave it empty to get a key that you install on the server."
	server, user, folder := a.sshAccountFields(s.API.Name())
	return s.newVaultForm(r, vaultKindForm{
		title: "Add an SSH server", intro: "The server needs only SFTP, and cannot read the copies.", button: "Connect", name: "server",
		fields: []*form.Field{server, user, password, folder, a.sshKeyField(), a.hostKeyField()}, access: a,
	})
}

func (s *Server) addBucket(r *http.Request) (*form.Form, error) {
	a := &vaultAccess{}
	fields := fieldsFor(inBucket, slices.Concat(a.locationFields(), a.credentialFields()))
	endpoint := form.FieldNamed(fields, "endpoint")
	endpoint.Help = "The provider's server, such as s3.example.org."
	endpoint.Codes = []string{problem.CodeVaultNotFound, problem.CodePoolAbsent}
	form.RequireInput(endpoint, form.FieldNamed(fields, "bucket"))
	form.FieldNamed(fields, "access-key").Help = ""
	return s.newVaultForm(r, vaultKindForm{
		title: "Add an S3 bucket", intro: "Create the bucket and its keys first. The provider cannot read the copies.", button: "Connect",
		name: "cloud", fields: fields, access: a,
	})
}

func (s *Server) addRESTServer(r *http.Request) (*form.Form, error) {
	a := &vaultAccess{}
	address := a.locationField("Address", "For example https://backup.example.org/"+s.API.Name()+".")
	address.Read = func(what, text string) error {
		text, err := form.Required(what, text)
		a.Location = restScheme + strings.TrimPrefix(text, restScheme)
		return err
	}
	login := fieldsFor(onRESTServer, a.credentialFields())
	user := form.FieldNamed(login, "access-key")
	user.Label = "User name"
	user.Help = ""
	user.Kind = ""
	form.FieldNamed(login, "secret-key").Label = "Password"
	return s.newVaultForm(r, vaultKindForm{
		title: "Add a REST server", intro: "The server cannot read the copies.", button: "Connect", name: "server",
		fields: append([]*form.Field{address}, login...), access: a,
	})
}

func (s *Server) addFolder(r *http.Request) (*form.Form, error) {
	a := &vaultAccess{}
	folder := a.locationField("Folder", "Its full path, such as /mnt/backup/vault.")
	form.RequireInput(folder)
	return s.newVaultForm(r, vaultKindForm{
		title: "Add a folder", intro: "The copies are encrypted. Mount the disk or the network share first.", button: "Add vault",
		name: "folder", fields: []*form.Field{folder}, access: a,
	})
}

// addFriendVault is the guest's side of hostVault.
func (s *Server) addFriendVault(r *http.Request) (*form.Form, error) {
	a := &vaultAccess{}
	invitation := invitationFields(&a.Location, &a.At, "your friend's appliance")
	form.FieldNamed(invitation, "address").Advanced = true
	return s.newVaultForm(r, vaultKindForm{
		title: "Add a vault at a friend's", intro: "Your friend cannot read the copies, and does not become a member.", button: "Add vault",
		name: "friend", fields: invitation, access: a,
	})
}

// newVaultForm adds a vault, and copies all shares to it if it is new and the user wants that.
func (s *Server) newVaultForm(r *http.Request, kind vaultKindForm) (*form.Form, error) {
	vaults, err := s.API.Vaults(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	a := kind.access
	name := &form.Field{
		Name: "name", Label: "Name of the place", Default: kind.name, Read: form.Into(&a.Name, form.Required),
		Codes: []string{problem.CodeBadName},
	}
	var copiesAll bool
	copyAll := form.Checkbox("copy-all", "Copy all shares there, every hour", &copiesAll)
	if r.Method != http.MethodPost { // a request that omits these fields does not ask for the proposals
		name.Value = freeVaultName(kind.name, vaults)
		copyAll.Value = "yes"
	}
	settings := editSettings(defaultSettings(false), false)
	add := func(ctx context.Context) (form.Outcome, error) {
		change, err := s.sendVaultAccess(ctx, a)
		if err != nil || !change.Created || !copiesAll {
			return vaultAdded(change), err
		}
		return s.copyAllTo(ctx, change, settings.patch), nil
	}
	return &form.Form{
		Title: kind.title, Button: kind.button, Intro: []phrase.Text{phrase.Sprintf("%s Next, you get a recovery sheet with the key.", kind.intro)},
		Fields: slices.Concat(kind.fields, []*form.Field{name, copyAll, settings.historyChoice()}, a.existingVaultFields()),
		Warn:   s.warnOfTakeover(a), Submit: s.submitVault(a, add),
	}, nil
}

// copyAllTo protects all shares in a new vault. Its recovery sheet must follow in any case, so a failure is only a warning.
func (s *Server) copyAllTo(ctx context.Context, added control.VaultChange, set task.Patch) form.Outcome {
	set.EverySeconds = new(int64(setting.VaultEverySeconds))
	to := []string{s.API.Name() + ":" + added.Vault.Pool}
	result := vaultAdded(added)
	protected, err := s.API.Protect(ctx, control.Protect{To: to, Set: set})
	if err != nil {
		result.IsWarning = true
		result.Details = append(result.Details, "No share is copied there yet: "+problem.AsError(err).Msg)
		return result
	}
	l := s.locale()
	facts := slices.Concat(l.placementFacts(protected.Placed), l.loadFacts(protected.PolicyChange), say.Uncopied(protected))
	for _, line := range factLines(facts) {
		result.Details = append(result.Details, phrase.Of(sentence(s.plain(line))))
	}
	return result
}

func freeVaultName(base string, vaults []control.Vault) string {
	name := base
	for n := 2; slices.ContainsFunc(vaults, func(v control.Vault) bool { return v.Name == name }); n++ {
		name = fmt.Sprint(base, "-", n)
	}
	return name
}

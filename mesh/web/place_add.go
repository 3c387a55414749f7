package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
)

// branch is a link from a form that only asks which form the user needs.
type branch struct{ Icon, Label, Help, URL string }

// addPlace asks for the kind of a new place. The forms of the kinds return to the page that offered it.
func (*Server) addPlace(r *http.Request) (*form, error) {
	here := func(action string) string { return link(r.URL.EscapedPath(), "do", action) }
	return &form{
		Title: "Add a place", Intro: []string{"Where do you want to keep copies of your shares?"},
		Branches: []branch{
			{"usb", "USB disk", "Plugged into this appliance. Several can take turns.", here("add-disk")},
			{"nas", "Another NAS", "It runs btrmesh too, and can take over your shares.", "/appliances#pair"},
			{"globe", "SSH server", "An old NAS, a rented storage box, or any account with SFTP.", here("add-ssh")},
			{"vault", "S3 bucket", "Storage that you rent from a cloud provider.", here("add-bucket")},
			{"shield", "A friend's NAS", "Your friend runs btrmesh, and has sent you an invitation.", here("add-friend-vault")},
			{"folder", "Folder", "On a disk or a network share that is mounted here.", here("add-folder")},
			{"swap", "REST server", "A server for restic's REST protocol.", here("add-rest")},
		},
		submit: func(context.Context) (outcome, error) { return outcome{}, problem.Usage("choose the kind of place.") },
	}, nil
}

// vaultKindForm is the part of the form for a new vault that depends on its storage.
type vaultKindForm struct {
	title, intro, button string
	name                 string   // proposed for the vault
	fields               []*field // they fill access
	access               *vaultAccess
}

func (s *Server) addSSHServer(r *http.Request) (*form, error) {
	a := &vaultAccess{}
	password := a.sshPasswordField()
	password.Label = "Password"
	password.Help = "Leave it empty to get a key that you install on the server."
	server, user, folder := a.sshAccountFields(s.API.Name())
	return s.newVaultForm(r, vaultKindForm{
		title: "Add an SSH server", intro: "The server needs only SFTP, and cannot read the copies.", button: "Connect", name: "server",
		fields: []*field{server, user, password, folder, a.sshKeyField(), a.hostKeyField()}, access: a,
	})
}

func (s *Server) addBucket(r *http.Request) (*form, error) {
	a := &vaultAccess{}
	fields := fieldsFor(inBucket, slices.Concat(a.locationFields(), a.credentialFields()))
	endpoint := fieldNamed(fields, "endpoint")
	endpoint.Help = "The provider's server, such as s3.example.org."
	endpoint.codes = []string{problem.CodeVaultNotFound, problem.CodePoolAbsent}
	requireInput(endpoint, fieldNamed(fields, "bucket"))
	fieldNamed(fields, "access-key").Help = ""
	return s.newVaultForm(r, vaultKindForm{
		title: "Add an S3 bucket", intro: "Create the bucket and its keys first. The provider cannot read the copies.", button: "Connect",
		name: "cloud", fields: fields, access: a,
	})
}

func (s *Server) addRESTServer(r *http.Request) (*form, error) {
	a := &vaultAccess{}
	address := a.locationField("Address", "For example https://backup.example.org/"+s.API.Name()+".")
	address.read = func(what, text string) error {
		text, err := required(what, text)
		a.Location = restScheme + strings.TrimPrefix(text, restScheme)
		return err
	}
	login := fieldsFor(onRESTServer, a.credentialFields())
	user := fieldNamed(login, "access-key")
	user.Label = "User name"
	user.Help = ""
	user.Kind = ""
	fieldNamed(login, "secret-key").Label = "Password"
	return s.newVaultForm(r, vaultKindForm{
		title: "Add a REST server", intro: "The server cannot read the copies.", button: "Connect", name: "server",
		fields: append([]*field{address}, login...), access: a,
	})
}

func (s *Server) addFolder(r *http.Request) (*form, error) {
	a := &vaultAccess{}
	folder := a.locationField("Folder", "Its full path, such as /mnt/backup/vault.")
	requireInput(folder)
	return s.newVaultForm(r, vaultKindForm{
		title: "Add a folder", intro: "The copies are encrypted. Mount the disk or the network share first.", button: "Add vault",
		name: "folder", fields: []*field{folder}, access: a,
	})
}

// addFriendVault is the guest's side of hostVault.
func (s *Server) addFriendVault(r *http.Request) (*form, error) {
	a := &vaultAccess{}
	invitation := invitationFields(&a.Location, &a.At, "your friend's appliance")
	fieldNamed(invitation, "address").Advanced = true
	return s.newVaultForm(r, vaultKindForm{
		title: "Add a vault at a friend's", intro: "Your friend cannot read the copies, and does not become a member.", button: "Add vault",
		name: "friend", fields: invitation, access: a,
	})
}

// newVaultForm adds a vault, and copies all shares to it if it is new and the user wants that.
func (s *Server) newVaultForm(r *http.Request, kind vaultKindForm) (*form, error) {
	vaults, err := s.API.Vaults(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	a := kind.access
	name := &field{
		Name: "name", Label: "Name of the place", Default: kind.name, read: into(&a.Name, required), codes: []string{problem.CodeBadName},
	}
	var copiesAll bool
	copyAll := checkbox("copy-all", "Copy all shares there, every hour", &copiesAll)
	if r.Method != http.MethodPost { // a request that omits these fields does not ask for the proposals
		name.Value = freeVaultName(kind.name, vaults)
		copyAll.Value = "yes"
	}
	settings := editSettings(defaultSettings(false), false)
	add := func(ctx context.Context) (outcome, error) {
		change, err := s.sendVaultAccess(ctx, a)
		if err != nil || !change.Created || !copiesAll {
			return vaultAdded(change), err
		}
		return s.copyAllTo(ctx, change, settings.patch), nil
	}
	return &form{
		Title: kind.title, Button: kind.button, Intro: []string{kind.intro + " Next, you get a recovery sheet with the key."},
		Fields: slices.Concat(kind.fields, []*field{name, copyAll, settings.historyChoice()}, a.existingVaultFields()),
		warn:   s.warnOfTakeover(a), submit: s.submitVault(a, add),
	}, nil
}

// copyAllTo protects all shares in a new vault. Its recovery sheet must follow in any case, so a failure is only a warning.
func (s *Server) copyAllTo(ctx context.Context, added control.VaultChange, set task.Patch) outcome {
	set.EverySeconds = new(int64(setting.VaultEverySeconds))
	to := []string{s.API.Name() + ":" + added.Vault.Pool}
	result := vaultAdded(added)
	protected, err := s.API.Protect(ctx, control.Protect{SetPolicy: control.SetPolicy{To: to, Set: set}})
	if err != nil {
		result.IsWarning = true
		result.Details = append(result.Details, "No share is copied there yet: "+problem.AsError(err).Msg)
		return result
	}
	l := s.locale()
	facts := slices.Concat(l.placementFacts(protected.Placed), l.loadFacts(protected.PolicyChange), say.Uncopied(protected))
	for _, line := range factLines(facts) {
		result.Details = append(result.Details, capital(line))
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

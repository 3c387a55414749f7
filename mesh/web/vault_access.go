package web

import (
	"context"
	"slices"
	"strings"
	"unicode"

	"btrmesh/internal/text/input"
	"btrmesh/internal/text/sharecount"
	"btrmesh/internal/vault/s3"
	"btrmesh/internal/vault/sftp"
	"btrmesh/mesh/control"
)

// vaultAccess is the input of the forms that create or open a vault. Its secrets are in secretFields, which no page,
// URL or job record repeats.
type vaultAccess struct {
	control.AddVault
	accessKey, secretKey, region string
	endpoint, storageClass       string
	usesHostStyle                bool
	isOptional                   bool   // the location may be empty
	knownLocation                string // for which the daemon has credentials; may be empty
}

func (a *vaultAccess) isBucket() bool { return !a.isSSH() && s3.IsAddress(a.Location) }

// locationFields must precede the credentialFields, whose rules depend on them. They also precede a keyField, because
// browsers take a text field between two secrets for the start of another form.
func (a *vaultAccess) locationFields() []*field {
	return []*field{
		{
			Name: "location", Label: "Location", Value: a.knownLocation, read: into(&a.Location, trimmed),
			Help:    "A directory, such as /mnt/usb/vault, the address of a bucket, sftp:USER@HOST:PATH, or rest:https://HOST/PATH.",
			codes:   []string{control.CodeVaultNotFound, control.CodePoolAbsent},
			conceal: mayHoldSecret, survivesError: true,
		},
		{
			Name: "endpoint", Label: "Endpoint", read: into(&a.endpoint, credential), conceal: mayHoldSecret,
			Help: "For a bucket, instead of the location: the provider's server, such as s3.example.org.",
		},
		{Name: "bucket", Label: "Bucket", read: a.readBucket, Help: "Its name, which may be followed by /FOLDER."},
	}
}

// mayHoldSecret reports whether a location may be a code, or a URL that was typed with a login in it.
func mayHoldSecret(location string) bool {
	code, _ := input.Invite(location)
	_, notSSH := sftp.ParseLocation(location) // it refuses a password
	isPublic := notSSH == nil || strings.HasPrefix(location, "/") || strings.HasPrefix(location, "friend:")
	return !isPublic && (strings.Contains(location, "@") || input.IsCode(code))
}

func (a *vaultAccess) credentialFields() []*field {
	help := "Only for a bucket. For a REST server, enter the user name here and the password below."
	if a.knownLocation != "" {
		help += " Leave both empty to keep the credentials of the present location."
	}
	hostStyle := checkbox("host-style", "Address the bucket as BUCKET.ENDPOINT", &a.usesHostStyle)
	hostStyle.Advanced = true
	return []*field{
		{
			Name: "access-key", Label: "Access key", Kind: secretField, OneOfSeveral: true, Help: help,
			read: into(&a.accessKey, credential), survivesError: true,
		},
		{Name: "secret-key", Label: "Secret key", Kind: secretField, OneOfSeveral: true, read: a.readSecretKey, survivesError: true},
		a.sshPasswordField(),
		a.hostKeyField(),
		a.sshKeyField(),
		{
			Name: "cacert", Label: "CA certificate", Kind: linesField, Advanced: true, read: into(&a.CACert, trimmed),
			Help:    "For a server with a private or self-signed certificate: the text of the PEM file.",
			conceal: func(text string) bool { return strings.Contains(text, "PRIVATE KEY") },
		},
		{
			Name: "storage-class", Label: "Storage class", Advanced: true, read: into(&a.storageClass, credential),
			Help: "For the data in a bucket, such as STANDARD_IA.",
		},
		hostStyle,
		{Name: "region", Label: "Region", Advanced: true, read: a.readRegion, Help: "Of a bucket, if its provider requires one."},
	}
}

// readBucket completes the location.
func (a *vaultAccess) readBucket(_, text string) error {
	bucket := strings.TrimSpace(text)
	switch {
	case bucket == "" && a.endpoint == "":
		if a.Location == "" && !a.isOptional {
			return control.Usage("enter a location, or an endpoint and a bucket.")
		}
		return nil
	case bucket == "" || a.endpoint == "":
		return control.Usage("enter both the endpoint and the bucket, or only a location.")
	case a.Location != "" && a.Location != a.knownLocation:
		return control.Usage("enter either a location, or an endpoint and a bucket.")
	}
	at, err := s3.JoinAddress(a.endpoint, bucket)
	if err != nil {
		return control.Usage("%v.", err)
	}
	a.Location = at.String()
	return nil
}

func (a *vaultAccess) readSecretKey(what, text string) (err error) {
	if a.secretKey, err = credential(what, text); err != nil {
		return err
	}
	hasAny := a.accessKey != "" || a.secretKey != ""
	hasBoth := a.accessKey != "" && a.secretKey != ""
	if hasAny && a.isSSH() {
		return control.Usage("an SSH server takes no access key or secret key. Use the field for the SSH password.")
	}
	keepsStored := !hasAny && a.Location == a.knownLocation
	if a.isBucket() && !hasBoth && !keepsStored {
		return control.Usage("a bucket needs an access key and a secret key. Enter both.")
	}
	return nil
}

func (a *vaultAccess) readRegion(what, text string) (err error) {
	if a.region, err = credential(what, text); err != nil {
		return err
	}
	hasSettings := a.region != "" || a.storageClass != "" || a.usesHostStyle
	if hasSettings && a.accessKey == "" {
		return control.Usage("the settings of a bucket are stored with the access key and the secret key. Enter them too.")
	}
	return nil
}

// credential parses a value that can stand between single quotes on one line. Its error does not repeat the value.
func credential(_, text string) (string, error) {
	text = strings.TrimSpace(text)
	if strings.ContainsFunc(text, func(r rune) bool { return r == '\'' || unicode.IsControl(r) }) {
		return "", control.Usage("this must be one line without an apostrophe.")
	}
	return text, nil
}

func keyField(help string, read reader) *field {
	return &field{
		Name: "key", Label: "Recovery key", Kind: secretField, IsLegible: true, Help: help, read: read,
		codes: []string{control.CodeKeyNeeded, control.CodeWrongKey}, survivesError: true,
	}
}

// request returns the API request, with the credentials in the form of a credentials file.
func (a *vaultAccess) request() control.AddVault {
	req := a.AddVault
	if a.accessKey == "" && a.secretKey == "" {
		return req
	}
	if strings.HasPrefix(a.Location, "rest:") {
		req.Credentials = "RESTIC_REST_USERNAME='" + a.accessKey + "'\nRESTIC_REST_PASSWORD='" + a.secretKey + "'\n"
		return req
	}
	req.Credentials = "AWS_ACCESS_KEY_ID='" + a.accessKey + "'\nAWS_SECRET_ACCESS_KEY='" + a.secretKey + "'\n"
	if a.region != "" {
		req.Credentials += "AWS_REGION='" + a.region + "'\n"
	}
	if a.storageClass != "" {
		req.Credentials += "STORAGE_CLASS='" + a.storageClass + "'\n"
	}
	if a.usesHostStyle {
		req.Credentials += "ADDRESSING_STYLE=virtual\n"
	}
	return req
}

// warnOfTakeover returns the warn function of a form that may take a vault over, or return it to an earlier state.
func (s *Server) warnOfTakeover(a *vaultAccess) func(context.Context) ([]string, error) {
	return func(ctx context.Context) ([]string, error) {
		if !a.TakeOver {
			return nil, nil
		}
		trial := *a
		trial.Dry = dryRun
		found, err := s.sendVaultAccess(ctx, &trial)
		if err != nil || found.PreviousOwner == "" && a.AsOf == "" {
			return nil, err
		}
		warnings := []string{"This will " + found.Plan.Would + "."}
		if shares := sharecount.WithoutParts(found.Vault.Shares, found.Vault.Parts); len(shares) > 0 {
			warnings = append(warnings, "It holds "+someNames(shares)+". The newest restore point is from "+s.locale().When(found.LastWrittenAt)+".")
		}
		if found.PreviousOwner != "" {
			warnings = append(warnings, "For a drill, cancel and choose “Test a recovery” under Places. That only reads the vault.")
		}
		return warnings, nil
	}
}

// sendVaultAccess submits the input. Its error omits the advice about flags, for which the forms have fields.
func (s *Server) sendVaultAccess(ctx context.Context, a *vaultAccess) (control.VaultChange, error) {
	change, err := s.API.AddVault(ctx, a.request())
	if err == nil {
		return change, nil
	}
	failure := *control.AsError(err)
	failure.Facts = slices.DeleteFunc(slices.Clone(failure.Facts), func(fact string) bool { return strings.Contains(fact, " --") })
	if failure.Code == control.CodeHostKeyNeeded {
		failure.Facts = append(failure.Facts, "if it is right, enter it as the host key")
	}
	return control.VaultChange{}, &failure
}

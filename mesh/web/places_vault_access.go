package web

import (
	"context"
	"slices"
	"strings"
	"unicode"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/mesh/web/form"
	"btrmesh/vault/s3"
	"btrmesh/vault/sftp"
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

// storageKind says which credentials a location takes.
type storageKind = form.Variant

const (
	withoutLogin storageKind = iota // a directory, or a friend's appliance
	inBucket
	onRESTServer
	onSSHServer
)

const restScheme = "rest:"

func storageOf(location string) storageKind {
	switch {
	case strings.HasPrefix(location, sftp.Scheme):
		return onSSHServer
	case strings.HasPrefix(location, restScheme):
		return onRESTServer
	case s3.IsAddress(location):
		return inBucket
	}
	return withoutLogin
}

// fieldsFor returns the fields that are specific to a kind of storage.
func fieldsFor(kind storageKind, fields []*form.Field) []*form.Field {
	return seq.Filter(fields, func(f *form.Field) bool { return slices.Contains(f.Variants, kind) })
}

// withLocation makes the credentials for a location part of the decision about it, which is all that a link may ask for.
// An empty location may be of any kind.
func withLocation(location string, fields []*form.Field) []*form.Field {
	for _, f := range fields {
		isCredential := f.Name != "endpoint" && f.Name != "bucket"
		isRelevant := location == "" || isCredential && slices.Contains(f.Variants, storageOf(location))
		if isRelevant || len(f.Variants) == 0 {
			f.PartOf = locationInput
		}
	}
	return fields
}

const locationInput = "location"

func (a *vaultAccess) isBucket() bool { return storageOf(a.Location) == inBucket }

func (a *vaultAccess) locationField(label, help string) *form.Field {
	return &form.Field{
		Name: locationInput, Label: label, Help: help, Value: a.knownLocation, Read: form.Into(&a.Location, form.Trimmed),
		Codes:   []string{problem.CodeVaultNotFound, problem.CodePoolAbsent},
		Conceal: mayHoldSecret, SurvivesError: true,
	}
}

// existingVaultFields are for a new place that turns out to hold a vault.
func (a *vaultAccess) existingVaultFields() []*form.Field {
	key := keyField("Only for a place that holds a vault already. A new vault gets a new key.", form.Into(&a.Key, form.Trimmed))
	key.Advanced = true
	takeOver := form.Checkbox("take-over", takeOverLabel, &a.TakeOver)
	takeOver.Advanced = true
	return []*form.Field{key, takeOver}
}

// locationFields must precede the credentialFields, whose rules depend on them. They also precede a keyField, because
// browsers take a text field between two secrets for the start of another form.
func (a *vaultAccess) locationFields() []*form.Field {
	return []*form.Field{
		a.locationField("Location",
			"A directory, such as /mnt/usb/vault, the address of a bucket, sftp:USER@HOST:PATH, or rest:https://HOST/PATH."),
		{
			Name: "endpoint", Label: "Endpoint", Read: form.Into(&a.endpoint, credential), Conceal: mayHoldSecret, Variants: []storageKind{inBucket},
			Help: "For a bucket, instead of the location: the provider's server, such as s3.example.org.",
		},
		{
			Name: "bucket", Label: "Bucket", Read: a.readBucket, Variants: []storageKind{inBucket},
			Help: "Its name, which may be followed by /FOLDER.",
		},
	}
}

// mayHoldSecret reports whether a location may be a code, or a URL that was typed with a login in it.
func mayHoldSecret(location string) bool {
	code, _ := input.Invite(location)
	_, notSSH := sftp.ParseLocation(location) // it refuses a password
	isPublic := notSSH == nil || strings.HasPrefix(location, "/") || strings.HasPrefix(location, "friend:")
	return !isPublic && (strings.Contains(location, "@") || input.IsCode(code))
}

func (a *vaultAccess) credentialFields() []*form.Field {
	help := "Only for a bucket. For a REST server, enter the user name here and the password below."
	if a.knownLocation != "" {
		help += " Leave both empty to keep the credentials of the present location."
	}
	hostStyle := form.Checkbox("host-style", "Address the bucket as BUCKET.ENDPOINT", &a.usesHostStyle)
	hostStyle.Advanced = true
	bucket, overHTTP := []storageKind{inBucket}, []storageKind{inBucket, onRESTServer}
	hostStyle.Variants = bucket
	return []*form.Field{
		{
			Name: "access-key", Label: "Access key", Kind: form.SecretField, OneOfSeveral: true, Help: help,
			Read: form.Into(&a.accessKey, credential), SurvivesError: true, Variants: overHTTP,
		},
		{
			Name: "secret-key", Label: "Secret key", Kind: form.SecretField, OneOfSeveral: true,
			Read: a.readSecretKey, SurvivesError: true, Variants: overHTTP,
		},
		a.sshPasswordField(),
		a.hostKeyField(),
		a.sshKeyField(),
		{
			Name: "cacert", Label: "CA certificate", Kind: form.LinesField, Advanced: true, Read: form.Into(&a.CACert, form.Trimmed),
			Variants: overHTTP,
			Help:     "For a server with a private or self-signed certificate: the text of the PEM file.",
			Conceal:  func(text string) bool { return strings.Contains(text, "PRIVATE KEY") },
		},
		{
			Name: "storage-class", Label: "Storage class", Advanced: true, Read: form.Into(&a.storageClass, credential), Variants: bucket,
			Help: "For the data in a bucket, such as STANDARD_IA.",
		},
		hostStyle,
		{
			Name: "region", Label: "Region", Advanced: true, Read: a.readRegion, Variants: bucket,
			Help: "Of a bucket, if its provider requires one.",
		},
	}
}

// readBucket completes the location.
func (a *vaultAccess) readBucket(_, text string) error {
	bucket := strings.TrimSpace(text)
	switch {
	case bucket == "" && a.endpoint == "":
		if a.Location == "" && !a.isOptional {
			return problem.Usage("enter a location, or an endpoint and a bucket.")
		}
		return nil
	case bucket == "" || a.endpoint == "":
		return problem.Usage("enter both the endpoint and the bucket, or only a location.")
	case a.Location != "" && a.Location != a.knownLocation:
		return problem.Usage("enter either a location, or an endpoint and a bucket.")
	}
	at, err := s3.JoinAddress(a.endpoint, bucket)
	if err != nil {
		return problem.Usage("%v.", err)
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
		return problem.Usage("an SSH server takes no access key or secret key. Use the field for the SSH password.")
	}
	keepsStored := !hasAny && a.Location == a.knownLocation
	if a.isBucket() && !hasBoth && !keepsStored {
		return problem.Usage("a bucket needs an access key and a secret key. Enter both.")
	}
	return nil
}

func (a *vaultAccess) readRegion(what, text string) (err error) {
	if a.region, err = credential(what, text); err != nil {
		return err
	}
	hasSettings := a.region != "" || a.storageClass != "" || a.usesHostStyle
	if hasSettings && a.accessKey == "" {
		return problem.Usage("the settings of a bucket are stored with the access key and the secret key. Enter them too.")
	}
	return nil
}

// credential parses a value that can stand between single quotes on one line. Its error does not repeat the value.
func credential(_, text string) (string, error) {
	text = strings.TrimSpace(text)
	if strings.ContainsFunc(text, func(r rune) bool { return r == '\'' || unicode.IsControl(r) }) {
		return "", problem.Usage("this must be one line without an apostrophe.")
	}
	return text, nil
}

func keyField(help string, read form.Reader) *form.Field {
	return &form.Field{
		Name: "key", Label: "Recovery key", Kind: form.SecretField, IsLegible: true, Help: help, Read: read,
		Codes: []string{problem.CodeKeyNeeded, problem.CodeWrongKey}, SurvivesError: true,
	}
}

// request returns the API request, with the credentials in the form of a credentials file.
func (a *vaultAccess) request() control.AddVault {
	req := a.AddVault
	if a.accessKey == "" && a.secretKey == "" {
		return req
	}
	if storageOf(a.Location) == onRESTServer {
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
func (s *Server) warnOfTakeover(a *vaultAccess) func(context.Context) ([]phrase.Text, error) {
	return func(ctx context.Context) ([]phrase.Text, error) {
		if !a.TakeOver {
			return nil, nil
		}
		trial := *a
		trial.Dry = dryRun
		found, err := s.sendVaultAccess(ctx, &trial)
		if err != nil || found.PreviousOwner == "" && a.AsOf == "" {
			return nil, err
		}
		warnings := []phrase.Text{"This will " + found.Plan.Would + "."}
		if shares := sharecount.WithoutParts(found.Vault.Shares, found.Vault.Parts); len(shares) > 0 {
			warnings = append(warnings, phrase.Sprintf("It holds %s. The newest restore point is from %s.",
				someNames(shares), s.locale().When(found.LastWrittenAt)))
		}
		if found.PreviousOwner != "" {
			warnings = append(warnings, "For a drill, cancel and choose “Test a recovery” under Places. That only reads the vault.")
		}
		return warnings, nil
	}
}

// sendVaultAccess submits the input.
func (s *Server) sendVaultAccess(ctx context.Context, a *vaultAccess) (control.VaultChange, error) {
	return s.API.AddVault(ctx, a.request())
}

package web

import (
	"context"
	"net/http"
	"path/filepath"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// addDisk copies all shares to a local disk that may be unplugged: to a new vault on it, or to its pool. If there are
// such disks already, it joins their policy, so that they take turns.
func (s *Server) addDisk(r *http.Request) (*form.Form, error) {
	rotation, err := s.API.DiskRotation(r.Context())
	if err != nil {
		return nil, err
	}
	var disk string
	choice, err := s.diskField(r.Context(), rotation, &disk)
	if err != nil {
		return nil, err
	}
	req := control.Protect{JoinRotation: true}
	f := &form.Form{
		Title: "Add a USB disk", Button: "Add disk", Fields: []*form.Field{choice},
		Intro: []phrase.Text{
			"All shares are copied to an encrypted vault on the disk, with a recovery sheet. A btrfs disk can get readable copies instead.",
		},
	}
	settings := editSettings(defaultSettings(false), false)
	away := &form.Field{
		Name: awayInput, Label: "It may be unplugged for", Value: "14 days", Default: "14 days",
		Help: "You get a warning after this time, for example 45 days.",
		Read: func(what, text string) error {
			settings.patch.AwaySeconds = new(int64)
			return form.Into(settings.patch.AwaySeconds, input.SecondsOrOff)(what, text)
		},
	}
	if rotation.Name == "" {
		form.AsPresetField(away, form.PresetsOf(usualChoices[awayInput]...), spellDuration, away.Value)
		f.Fields = append(f.Fields, away, settings.historyChoice())
	} else {
		f.Intro = append(f.Intro, phrase.Sprintf("It will take turns with %s, under the policy %s.",
			someNames(s.locale().Targets(rotation.To)), rotation.Name))
	}
	add := func(ctx context.Context, dry control.Dry) (control.Protected, error) {
		req.To = []string{disk}
		if !filepath.IsAbs(disk) {
			req.To = []string{s.API.Name() + ":" + disk}
		}
		req.Set = settings.patch
		req.Dry = dry
		return s.API.Protect(ctx, req)
	}
	f.DryRun = func(ctx context.Context) ([]control.Fact, error) {
		added, err := add(ctx, dryRun)
		return slices.Concat(newVaultFacts(added), say.OtherCopies(added), s.describePolicyChange(added.PolicyChange), say.Uncopied(added)), err
	}
	f.Submit = func(ctx context.Context) (form.Outcome, error) {
		added, err := add(ctx, control.Dry{})
		return leadToSheet(form.Outcome{Notice: phrase.Sprintf("Added %s to the policy %s", disk, added.Policy.Name), Next: "/places"}, added), err
	}
	return f, nil
}

// diskField offers unused disks by mount point, and pools by name for readable copies. If only one is unused, it is chosen already.
func (s *Server) diskField(ctx context.Context, rotation control.Policy, disk *string) (*form.Field, error) {
	pools, err := withoutVaults(s.API.LocalPools(ctx))
	if err != nil {
		return nil, err
	}
	hasOnlyItsShares := len(pools) == 1
	pools = slices.DeleteFunc(pools, func(p control.Pool) bool {
		return hasOnlyItsShares || p.State != control.PoolOpen || slices.Contains(rotation.To, s.API.Name()+":"+p.Name)
	})
	f := &form.Field{
		Name: "pool", Label: "Disk", Kind: form.SelectField, Options: s.poolOptions("Choose…", nil), Read: form.Into(disk, form.Required),
		Help: "If it is missing, mount it below /mnt or /media, and reload this page.", Codes: []string{problem.CodePoolNotFound},
	}
	var unused []string
	for _, d := range s.API.Destinations(ctx) {
		switch d.Kind {
		case control.DestinationDisk, control.DestinationPool:
			f.Options = append(f.Options, diskOption(d))
			unused = append(unused, d.To)
		case control.DestinationVault: // its own page protects the shares in it
		}
	}
	for _, o := range s.poolOptions("", pools)[1:] {
		o.Label = "Readable copies in the pool " + o.Label
		f.Options = append(f.Options, o)
	}
	if len(unused) == 1 {
		f.Value = unused[0]
	}
	return f, nil
}

func diskOption(d control.Destination) form.Option {
	return form.Option{Value: d.To, Label: d.To + say.Prefixed(", ", d.FileSystem)}
}

func newVaultFacts(p control.Protected) (facts []control.Fact) {
	for _, v := range p.Vaults {
		if v.Created {
			facts = append(facts, control.Fact{Name: "vault", Text: phrase.Of(say.NewVault(v.Vault))})
		}
	}
	return facts
}

// leadToSheet makes the recovery sheet the next page, if the disk has a vault whose key is not confirmed.
func leadToSheet(result form.Outcome, p control.Protected) form.Outcome {
	if len(p.Vaults) == 0 {
		return result
	}
	result.Next = sheetURL(p.Vaults[0].Vault.Name)
	result.LeadsOn = true
	return withWarnings(result, p.Vaults[0].Warnings)
}

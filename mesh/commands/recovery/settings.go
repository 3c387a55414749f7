package recovery

import (
	"errors"

	"btrmesh/internal/problem"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/carried"
)

// SettingsConsent is the owner's answer to the settings that a plan has listed. The zero value restores none.
type SettingsConsent struct {
	Digest string // of that carried.Plan
	Files  bool   // also the files, which can make the daemon run programs as root
}

// restoreSettings restores the channels and files that the owner has seen and agreed to. The vaults keep the rest.
func (r *recovering) restoreSettings() error {
	p, err := r.Settings.Plan(r.plan.settings)
	if err != nil {
		return err
	}
	digest, err := p.Digest()
	if err != nil {
		return err
	}
	consent := r.plan.options.Settings
	switch {
	case p.IsEmpty():
		return r.VaultJobs.NoteRestoredSettings(true)
	case consent.Digest == "":
		r.notices = append(r.notices, finding.Notice{Finding: finding.SettingsLeft{}})
		return nil
	case consent.Digest != digest:
		return problem.Errorf(problem.CodeRestoreIncomplete, "the settings were not restored, because they have changed since the plan.").
			Hint(step.Recover())
	}
	err = r.Settings.AddChannels(p)
	if consent.Files {
		err = errors.Join(err, r.Settings.WriteFiles(p))
	}
	if err != nil {
		return problem.Errorf(problem.CodeRestoreIncomplete, "not all settings were restored.").Fact("%s", err).Hint(step.Recover())
	}
	for _, f := range p.Files {
		if !consent.Files {
			r.notices = append(r.notices, finding.Notice{Finding: finding.SettingsLeft{}})
			break
		}
		if f.Hook == "" && f.Effect == carried.Install {
			r.notices = append(r.notices, finding.Notice{Finding: finding.ConfigRestored{}})
		}
	}
	return r.VaultJobs.NoteRestoredSettings(consent.Files)
}

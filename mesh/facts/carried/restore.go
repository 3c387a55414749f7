package carried

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/internal/durable"
	"btrmesh/mesh/alert"
)

// Effect says what a recovery does with a file.
type Effect string

// The effects. The values appear in JSON.
const (
	Install Effect = "install"
	Differs Effect = "differs" // this appliance has another file of that name, so it is saved beside that
	Unfit   Effect = "unfit"   // the configuration does not suit this appliance, so it is saved beside the local one
	Omitted Effect = "omitted" // the vault lacks its content
)

// Plan lists the inherited settings that this appliance lacks.
type Plan struct {
	Channels []alert.Saved
	Files    []PlannedFile
}

// PlannedFile is a file of a Plan.
type PlannedFile struct {
	File
	Effect  Effect
	Path    string // where it takes effect
	SavedAs string // where it is written; empty if it is Omitted
	Program string // that a configuration runs for alerts
}

// IsEmpty reports whether p lists nothing.
func (p Plan) IsEmpty() bool { return len(p.Channels)+len(p.Files) == 0 }

// Digest identifies everything that p would do, so that the owner's consent covers nothing else.
func (p Plan) Digest() (string, error) {
	encoded, err := json.Marshal(p)
	if err != nil {
		return "", fmt.Errorf("encode the settings: %w", err)
	}
	return fmt.Sprintf("%x", sha256.Sum256(encoded)), nil
}

// Plan compares inherited settings with those of this appliance.
func (h Host) Plan(inherited Settings) (p Plan, _ error) {
	own, err := h.Alerts().Saved()
	if err != nil {
		return Plan{}, err
	}
	for _, c := range inherited.Channels {
		if !slices.ContainsFunc(own, c.HasSameDestination) {
			p.Channels = append(p.Channels, c)
		}
	}
	for _, f := range inherited.Files {
		planned, isNeeded, err := h.planFile(f)
		if err != nil {
			return Plan{}, err
		}
		if isNeeded {
			p.Files = append(p.Files, planned)
		}
	}
	return p, nil
}

func (h Host) planFile(f File) (_ PlannedFile, isNeeded bool, _ error) {
	isConfig := f.Hook == ""
	if (isConfig && h.Config.Path == "") || (!isConfig && h.Hooks.Dir == "") {
		return PlannedFile{}, false, nil
	}
	if f.Hook == "." || f.Hook == ".." || strings.ContainsAny(f.Hook, "/\x00") {
		return PlannedFile{}, false, fmt.Errorf("the vault has a hook with the invalid name %q", f.Hook)
	}
	p := PlannedFile{File: f, Effect: Install, Path: h.path(f.Hook)}
	local, exists := contentAt(p.Path)
	fits := true
	if isConfig {
		p.Program, fits = h.Config.Examine(f.Content)
	}
	isReplaceable := !exists || (isConfig && local != nil && isBlank(local))
	switch {
	case f.Omitted != "":
		p.Effect = Omitted
		return p, isReplaceable, nil
	case local != nil && bytes.Equal(local, f.Content):
		return p, false, nil
	case !isReplaceable:
		p.Effect = Differs
	case !fits:
		p.Effect = Unfit
	default:
		p.SavedAs = p.Path
		return p, true, nil
	}
	for n := 1; ; n++ {
		p.SavedAs = fmt.Sprintf("%s.recovered-%d~", p.Path, n) // no hook runs under such a name
		saved, isTaken := contentAt(p.SavedAs)
		if !isTaken || (saved != nil && bytes.Equal(saved, f.Content)) {
			return p, !isTaken, nil
		}
	}
}

// contentAt returns nil unless path is a readable, regular file.
func contentAt(path string) (content []byte, exists bool) {
	if _, err := os.Lstat(path); err != nil {
		return nil, false // writing it reports any other error
	}
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil, true
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, true
	}
	return content, true
}

// AddChannels restores the channels of p. One that fails does not stop the others.
func (h Host) AddChannels(p Plan) error {
	var failures []error
	for _, c := range p.Channels {
		if err := h.Alerts().Restore(c); err != nil {
			failures = append(failures, fmt.Errorf("add alert channel %q: %w", c.Name, err))
		}
	}
	return errors.Join(failures...)
}

// WriteFiles restores the files of p, which only root can then read. It runs none of them.
func (h Host) WriteFiles(p Plan) error {
	var failures []error
	for _, f := range p.Files {
		if f.Effect == Omitted {
			continue
		}
		if err := h.writeFile(f); err != nil {
			failures = append(failures, fmt.Errorf("restore %q: %w", f.SavedAs, err))
		}
	}
	return errors.Join(failures...)
}

func (h Host) writeFile(f PlannedFile) error {
	now, isNeeded, err := h.planFile(f.File) // the shares have been restored since the plan
	if err != nil || !isNeeded {
		return err
	}
	if now.SavedAs != f.SavedAs {
		return errors.New("the local file has changed since the plan")
	}
	if err := os.MkdirAll(filepath.Dir(f.SavedAs), 0o750); err != nil {
		return err
	}
	mode := fs.FileMode(0o600)
	if f.Executable && f.Effect == Install {
		mode = 0o700
	}
	return durable.WriteFile(f.SavedAs, f.Content, mode)
}

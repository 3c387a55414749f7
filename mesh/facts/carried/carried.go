// Package carried reads the alert channels, the configuration file and the hooks of an appliance for its vaults, and
// restores them on its successor.
package carried

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/hook"
)

const (
	version = 1
	// maxBytes limits all files together. They are part of a vault's manifest, which every session loads.
	maxBytes = 1 << 20
)

// Settings has secrets, so only an encrypted place may store it. It is stored as JSON. The zero value is empty.
type Settings struct {
	Version  int           `json:"version,omitempty"`
	Channels []alert.Saved `json:"channels,omitempty"`
	Files    []File        `json:"files,omitempty"`
}

// File is the configuration file, or a file in the directory of hooks.
type File struct {
	Hook       string `json:"hook,omitempty"` // its name; empty for the configuration
	Content    []byte `json:"content,omitempty"`
	Executable bool   `json:"executable,omitempty"`
	Omitted    string `json:"omitted,omitempty"` // why it has no Content
}

// With returns s with those channels and files of other that it lacks.
func (s Settings) With(other Settings) Settings {
	all := Settings{Channels: slices.Clone(s.Channels), Files: slices.Clone(s.Files)}
	if other.Version > version { // a later release wrote it
		other = Settings{}
	}
	for _, c := range other.Channels {
		if !slices.ContainsFunc(all.Channels, c.HasSameDestination) {
			all.Channels = append(all.Channels, c)
		}
	}
	for _, f := range other.Files {
		if !slices.ContainsFunc(all.Files, func(own File) bool { return own.Hook == f.Hook }) {
			all.Files = append(all.Files, f)
		}
	}
	if len(all.Channels)+len(all.Files) > 0 {
		all.Version = version
	}
	return all
}

// Config is the configuration file of a daemon. The zero value means that it has none.
type Config struct {
	Path string
	// Examine returns the program that a configuration runs for alerts, if any, and reports whether this appliance would
	// start with it and keep its identity.
	Examine func(content []byte) (program string, fits bool)
}

// Host has the settings of this appliance. It is safe for concurrent use.
type Host struct {
	Config Config
	Hooks  hook.Set
	Alerts func() *alert.Teller
}

// Read returns the present settings. A file that cannot be carried is listed with the reason, so that it stops no run.
func (h Host) Read() (Settings, error) {
	channels, err := h.Alerts().Saved()
	if err != nil {
		return Settings{}, err
	}
	s := Settings{Version: version, Channels: channels}
	room := maxBytes
	add := func(f File, err error) {
		if err != nil {
			f = File{Hook: f.Hook, Omitted: err.Error()}
		}
		room -= len(f.Content)
		s.Files = append(s.Files, f)
	}
	if h.Config.Path != "" {
		config, err := h.readFile("", room)
		isUnused := errors.Is(err, fs.ErrNotExist) || (err == nil && isBlank(config.Content))
		if !isUnused {
			add(config, err)
		}
	}
	names, err := h.Hooks.Files()
	if err != nil { // runs fail too, because they cannot look for hooks
		return Settings{}, fmt.Errorf("list hooks: %w", err)
	}
	for _, name := range names {
		if err := h.Hooks.CheckTrusted(name); err != nil { // it does not run here, and a recovery must not make it root's
			add(File{Hook: name}, err)
			continue
		}
		add(h.readFile(name, room))
	}
	return s, nil
}

// path returns the path of a File.
func (h Host) path(hookName string) string {
	if hookName == "" {
		return h.Config.Path
	}
	return filepath.Join(h.Hooks.Dir, hookName)
}

func (h Host) readFile(hookName string, room int) (File, error) {
	f := File{Hook: hookName}
	info, err := os.Stat(h.path(hookName))
	switch {
	case err != nil:
		return f, err
	case !info.Mode().IsRegular():
		return f, errors.New("it is not a regular file")
	case info.Size() > int64(room):
		return f, errors.New("the files exceed 1 MiB")
	}
	f.Executable = hookName != "" && info.Mode()&0o100 != 0
	f.Content, err = os.ReadFile(h.path(hookName))
	return f, err
}

// isBlank reports whether a configuration has only comments, like that of a new installation.
func isBlank(config []byte) bool {
	for line := range bytes.Lines(config) {
		if line = bytes.TrimSpace(line); len(line) > 0 && line[0] != '#' {
			return false
		}
	}
	return true
}

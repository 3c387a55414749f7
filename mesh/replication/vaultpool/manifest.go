package vaultpool

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/bandwidth"
	"btrmesh/internal/seq"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

// manifestPath labels the snapshots that carry a manifest. They have no files.
const manifestPath = "/.btrmesh"

var manifestTime = time.Unix(0, 0).UTC()

// manifest is what a new appliance needs besides the snapshots in order to continue where the vault's owner stopped.
type manifest struct {
	Owner     certs.ID `json:"owner"`
	OwnerName string   `json:"owner_name"`
	Vault     string   `json:"vault"` // its name on the owner
	Epoch     uint64   `json:"epoch"`
	Sequence  uint64   `json:"sequence"` // orders the manifests of one epoch

	Setup   Setup                      `json:"setup"`
	Records map[string]json.RawMessage `json:"records,omitempty"` // of the catalog

	Differing differing `json:"differing,omitempty"`

	LimitBytesPerSecond int64           `json:"limit_bytes_per_second,omitempty"` // see State
	LimitHours          bandwidth.Hours `json:"limit_hours,omitzero"`
}

// differing holds the notes of the snapshots that verification found to be unlike their source, by local UUID. No check of
// the vault alone can find that again.
type differing map[btrfs.UUID]map[string][]byte

// storedManifest identifies the manifest that this appliance wrote last.
type storedManifest struct {
	File     format.ID `json:"file,omitzero"` // zero if it has disappeared
	Sum      format.ID `json:"sum,omitzero"`  // of its content without the sequence
	Sequence uint64    `json:"sequence"`

	Obsolete []format.ID `json:"obsolete,omitempty"` // earlier ones, which are yet to be deleted
}

var recordName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,99}$`)

func (m manifest) check() error {
	for name := range m.Records {
		if !recordName.MatchString(name) {
			return errors.New("its manifest has a record with an invalid name")
		}
	}
	return errors.Join(certs.CheckName(m.OwnerName), CheckName(m.Vault))
}

func (m manifest) isNewerThan(other manifest) bool {
	return m.Epoch > other.Epoch || (m.Epoch == other.Epoch && m.Sequence > other.Sequence)
}

// manifestOf returns the manifest for a setup, without its sequence, and the sum of its content.
func (v *Vault) manifestOf(setup Setup) (manifest, format.ID, error) {
	limit := v.State().Limit()
	m := manifest{
		Owner: v.set.Me, OwnerName: v.set.Name(), Vault: v.name, Epoch: v.State().Epoch, Setup: setup, Records: map[string]json.RawMessage{},
		LimitBytesPerSecond: limit.BytesPerSecond, LimitHours: limit.Hours,
	}
	v.mu.Lock()
	records := maps.Clone(v.records)
	v.mu.Unlock()
	for name, content := range records {
		if json.Valid(content) { // the catalog reports the others
			m.Records[name] = content
		}
	}
	m.Differing = differing{}
	for _, s := range v.allSnapshots() {
		if s.Differs {
			m.Differing[s.Facts.Local] = s.Notes
		}
	}
	content, err := json.Marshal(m)
	if err != nil {
		return manifest{}, format.ID{}, fmt.Errorf("encode the manifest: %w", err)
	}
	return m, sha256.Sum256(append(content, v.programVersion()...)), nil // each release stores it in its own form
}

// SaveManifest stores a setup and the pins in the vault, unless they are there already.
func (v *Vault) SaveManifest(ctx context.Context, setup Setup) error {
	_, sum, err := v.manifestOf(setup)
	if err != nil {
		return err
	}
	if last := v.State().Manifest; sum == last.Sum && len(last.Obsolete) == 0 {
		return nil
	}
	return v.write(ctx, func(ctx context.Context, w *repo.Writer) error { return v.saveManifest(ctx, w, setup) })
}

func (v *Vault) saveManifest(ctx context.Context, w *repo.Writer, setup Setup) error {
	done, err := await(ctx, v.saving)
	if err != nil {
		return err
	}
	defer done()
	m, sum, err := v.manifestOf(setup)
	if err != nil {
		return err
	}
	if sum != v.State().Manifest.Sum {
		if err := v.commitManifest(ctx, w, m, sum); err != nil {
			return fmt.Errorf("store the manifest: %w", err)
		}
	}
	if err := v.saveLabel(ctx, setup); err != nil { // no copy depends on it, and the next run tries again
		v.set.Log.Warn("label not stored", "vault", v.name, "err", err)
	}
	return v.deleteObsoleteManifests(ctx, w)
}

func (v *Vault) commitManifest(ctx context.Context, w *repo.Writer, m manifest, sum format.ID) error {
	m.Sequence = v.State().Manifest.Sequence + 1
	text, err := json.Marshal(record{Version: recordVersion, Manifest: &m})
	if err != nil {
		return err
	}
	// The early time keeps restic from taking it for the latest snapshot.
	file, err := w.Commit(ctx, format.Snapshot{
		Time: manifestTime, Paths: []string{manifestPath}, Hostname: m.OwnerName, Tags: []string{"btrmesh-manifest"},
		ProgramVersion: v.programVersion(), Record: text,
	})
	if err != nil {
		return err
	}
	return v.Update(func(s *State) {
		obsolete := without(s.Manifest.Obsolete, file)
		if !s.Manifest.File.IsZero() {
			obsolete = append(obsolete, s.Manifest.File)
		}
		s.Manifest = storedManifest{File: file, Sum: sum, Sequence: m.Sequence, Obsolete: obsolete}
	})
}

func (v *Vault) deleteObsoleteManifests(ctx context.Context, w *repo.Writer) error {
	obsolete := v.State().Manifest.Obsolete
	if len(obsolete) == 0 {
		return nil
	}
	if err := w.Forget(ctx, obsolete...); err != nil {
		return fmt.Errorf("delete earlier manifests: %w", err)
	}
	for _, file := range obsolete {
		v.ignore(file)
	}
	return v.Update(func(s *State) { s.Manifest.Obsolete = without(s.Manifest.Obsolete, obsolete...) })
}

// noteManifest handles a manifest other than the last one of this appliance.
func (v *Vault) noteManifest(file format.ID, m manifest) error {
	before := v.View()
	defer v.announce(before)
	return v.Update(func(s *State) {
		isRival := !m.Owner.IsZero() && m.Owner != v.set.Me && m.Epoch >= s.Epoch
		switch {
		case isRival:
			s.TakenOverBy = m.OwnerName
		case file != s.Manifest.File:
			s.Manifest.Obsolete = append(without(s.Manifest.Obsolete, file), file)
			s.Manifest.Sequence = max(s.Manifest.Sequence, m.Sequence)
		}
	})
}

// noteManifestLost makes the next session store the manifest again.
func (v *Vault) noteManifestLost(file format.ID) error {
	return v.Update(func(s *State) {
		if s.Manifest.File == file {
			s.Manifest.File = format.ID{}
			s.Manifest.Sum = format.ID{}
		}
	})
}

// without returns a copy of files that lacks the unwanted ones.
func without(files []format.ID, unwanted ...format.ID) []format.ID {
	return seq.Filter(files, func(file format.ID) bool { return !slices.Contains(unwanted, file) })
}

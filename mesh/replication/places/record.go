package places

import (
	"encoding/json"
	"fmt"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// Record is the wire form of a Snapshot. Its fields may only be added to.
type Record struct {
	Origin     btrfs.UUID      `json:"origin"`
	Share      btrfs.UUID      `json:"share"`
	Lineage    btrfs.UUID      `json:"lineage"`
	Name       string          `json:"name"`
	Taken      time.Time       `json:"taken"`
	SetPath    string          `json:"set_path,omitempty"`
	Provenance json.RawMessage `json:"provenance,omitempty"`
	Usable     bool            `json:"usable,omitempty"` // it is unmodified, and its mark was read
	Problem    string          `json:"problem,omitempty"`
	Damage     model.Damage    `json:"damage,omitzero"`
}

func recordOf(s Snapshot) (Record, error) {
	r := Record{
		Origin: s.Origin, Share: s.Share, Lineage: s.Lineage, Name: s.Name, Taken: s.Taken, SetPath: s.SetPath,
		Usable: s.IsUnmodified(), Problem: s.Problem, Damage: s.Damage,
	}
	r.Damage.Suspected = r.Damage.Suspected || s.Condition == model.Suspect
	if s.Provenance.Version == 0 {
		return r, nil
	}
	provenance, err := s.Provenance.Encode()
	if err != nil {
		return Record{}, fmt.Errorf("snapshot %s: %w", s.Name, err)
	}
	r.Provenance = json.RawMessage(provenance)
	return r, nil
}

// snapshot validates a record of another appliance.
func (r Record) snapshot() Snapshot {
	s := Snapshot{
		SetPath: r.SetPath,
		Origin:  r.Origin, Share: r.Share, Lineage: r.Lineage, Name: r.Name, Taken: r.Taken, Problem: r.Problem, Damage: r.Damage,
	}
	provenance, err := model.ParseProvenance(string(r.Provenance))
	switch {
	case err != nil:
		s.Problem = err.Error()
	case !r.Usable || r.Origin.IsZero():
		s.Condition = model.Modified
	default:
		s.Provenance = provenance
		s.Condition = r.Damage.Condition()
	}
	return s
}

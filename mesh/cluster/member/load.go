package member

import (
	"errors"

	"btrmesh/certs"
	"btrmesh/state"
)

// load reads the membership from the store. It logs and skips unreadable records, because other
// members have copies.
func (r *Registry) load(tx *state.Tx) (*Snapshot, error) {
	s := &Snapshot{records: certs.NewRecordSet(certs.MeshID{}), rulings: certs.Rulings{}}
	stored, unread := tx.Records()
	raw := make([][]byte, 0, len(stored))
	for _, rec := range stored {
		raw = append(raw, rec.Raw)
	}
	_, bad := s.records.AddBytes(raw...)
	if err := errors.Join(unread, bad); err != nil {
		r.cfg.Log.Error("skipped unreadable membership records", "err", err)
	}
	rulings, err := tx.Rulings()
	for _, one := range rulings {
		s.rulings[one.About] = one.Ruling
	}
	s.compute()
	return s, err
}

func bytesOf(records []certs.Record) [][]byte {
	raw := make([][]byte, 0, len(records))
	for _, r := range records {
		raw = append(raw, r.Bytes())
	}
	return raw
}

package state

import (
	"encoding/binary"
	"slices"

	"btrmesh/certs"
)

// Report is the last inventory report of an appliance. Its encoding is the caller's.
type Report struct {
	Appliance certs.ID `cbor:"1,keyasint,omitzero"`
	Data      []byte   `cbor:"2,keyasint,omitzero"`
}

// reportPart is the size of the parts in which a report is stored, to stay below maxValue.
const reportPart = 24 << 10

// PutReport replaces the report of r.Appliance.
func (tx *Tx) PutReport(r Report) error {
	for _, key := range tx.keys(keyOf(kindReport, r.Appliance[:])) {
		if err := tx.drop(key); err != nil {
			return err
		}
	}
	var number uint32
	for part := range slices.Chunk(r.Data, reportPart) {
		number++
		suffix := binary.BigEndian.AppendUint32(nil, number)
		if err := tx.put(Report{r.Appliance, part}, kindReport, r.Appliance[:], suffix); err != nil {
			return err
		}
	}
	return nil
}

// Reports returns all reports, ordered by appliance.
func (tx *Tx) Reports() ([]Report, error) {
	parts, err := list[Report](tx, []byte{kindReport})
	if err != nil {
		return nil, err
	}
	var reports []Report
	for _, part := range parts {
		if last := len(reports) - 1; last >= 0 && reports[last].Appliance == part.Appliance {
			reports[last].Data = append(reports[last].Data, part.Data...)
		} else {
			reports = append(reports, part)
		}
	}
	return reports, nil
}

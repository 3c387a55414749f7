package state

import (
	"encoding/binary"
	"fmt"
	"slices"

	"btrmesh/certs"
)

// Report is the last inventory report of an appliance. Its encoding is the caller's.
type Report struct {
	Appliance certs.ID `cbor:"1,keyasint,omitzero"`
	Data      []byte   `cbor:"2,keyasint,omitzero"`
}

// reportPart is a stored piece of a report. First and Last are the numbers of the pieces of a report that
// took several transactions to write, and zero otherwise.
type reportPart struct {
	Report
	First uint32 `cbor:"3,keyasint,omitzero"`
	Last  uint32 `cbor:"4,keyasint,omitzero"`
}

const (
	reportPartBytes     = 24 << 10 // below maxValue
	partsPerTransaction = 32       // Badger limits a transaction to 1.2 MB
)

// PutReport replaces the report of r.Appliance. It must fit into the transaction; see [Store.SaveReport].
func (tx *Tx) PutReport(r Report) error {
	if err := tx.dropAll(tx.reportKeys(r.Appliance)); err != nil {
		return err
	}
	return tx.putReportParts(reportPart{Report: r}, 1)
}

// SaveReport replaces the report of r.Appliance, whatever its size. After a crash, the store has either
// the previous report or the new one. Calls for one appliance must not overlap.
func (s *Store) SaveReport(r Report) error {
	const batchBytes = partsPerTransaction * reportPartBytes
	if len(r.Data) <= batchBytes {
		return s.Update(func(tx *Tx) error { return tx.PutReport(r) })
	}
	previous, err := Read(s, func(tx *Tx) ([][]byte, error) { return tx.reportKeys(r.Appliance), nil })
	if err != nil {
		return fmt.Errorf("read the previous report: %w", err)
	}
	first := uint32(1)
	if len(previous) > 0 {
		lastKey := previous[len(previous)-1]
		first = binary.BigEndian.Uint32(lastKey[len(lastKey)-4:]) + 1
	}
	last := first + uint32((len(r.Data)-1)/reportPartBytes)
	number := first
	for batch := range slices.Chunk(r.Data, batchBytes) {
		err := s.Update(func(tx *Tx) error {
			if number+partsPerTransaction > last {
				if err := tx.dropAll(previous); err != nil {
					return err
				}
			}
			return tx.putReportParts(reportPart{Report{r.Appliance, batch}, first, last}, number)
		})
		if err != nil {
			return err
		}
		number += partsPerTransaction
	}
	return nil
}

func (tx *Tx) reportKeys(id certs.ID) [][]byte { return tx.keys(keyOf(kindReport, id[:])) }

func (tx *Tx) dropAll(keys [][]byte) error {
	for _, key := range keys {
		if err := tx.drop(key); err != nil {
			return err
		}
	}
	return nil
}

// putReportParts stores whole.Data in parts, starting at the given number.
func (tx *Tx) putReportParts(whole reportPart, number uint32) error {
	for data := range slices.Chunk(whole.Data, reportPartBytes) {
		part := whole
		part.Data = data
		if err := tx.put(part, kindReport, part.Appliance[:], binary.BigEndian.AppendUint32(nil, number)); err != nil {
			return err
		}
		number++
	}
	return nil
}

// Reports returns all reports, ordered by appliance. It ignores the parts of an unfinished SaveReport.
func (tx *Tx) Reports() ([]Report, error) {
	parts, err := list[reportPart](tx, []byte{kindReport})
	if err != nil {
		return nil, err
	}
	var reports []Report
	for len(parts) > 0 {
		head := parts[0]
		count := slices.IndexFunc(parts, func(p reportPart) bool { return p.Appliance != head.Appliance || p.First != head.First })
		if count < 0 {
			count = len(parts)
		}
		if head.First == 0 || uint32(count) == head.Last-head.First+1 {
			report := Report{Appliance: head.Appliance}
			for _, part := range parts[:count] {
				report.Data = append(report.Data, part.Data...)
			}
			reports = append(reports, report)
		}
		parts = parts[count:]
	}
	return reports, nil
}

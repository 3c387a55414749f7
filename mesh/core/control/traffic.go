package control

import "time"

// Range is the time that a list of totals covers.
type Range string

// The ranges.
const (
	RangeDay   Range = "day"   // 24 hours
	RangeMonth Range = "month" // 30 days
	RangeYear  Range = "year"  // 12 months
)

// TotalsRequest asks for the totals of the local runs, oldest first. Range defaults to RangeDay.
type TotalsRequest struct {
	Range Range `query:"range"`
}

// Total sums up the runs that ended in one hour, day or month. Runs that had nothing to send do not count.
type Total struct {
	StartAt       time.Time `json:"start_at"`
	SentBytes     int64     `json:"sent_bytes"` // before compression
	ReceivedBytes int64     `json:"received_bytes"`
	Succeeded     int64     `json:"succeeded"` // runs, sent or received
	Failed        int64     `json:"failed"`
}

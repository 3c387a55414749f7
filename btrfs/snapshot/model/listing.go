package model

// Listing is a list together with the places that could not be read for it. A command whose listing has
// gaps must not report success.
type Listing[T any] struct {
	Items []T
	Gaps  []Gap
}

// Gap is a place that a Listing does not cover: a silent member, an unread pool or a truncated answer.
type Gap struct {
	Appliance string
	Pool      string // empty if the whole appliance is affected
	Reason    string
	Partial   bool // the place was searched, and only some of its snapshots were skipped
}

// Describe returns a sentence about the gap. subject stands for its place.
func (g Gap) Describe(subject string) string {
	if g.Partial {
		return subject + " was searched, but " + g.Reason
	}
	return subject + " was not searched: " + g.Reason
}

// Add appends the items and gaps of another listing.
func (l *Listing[T]) Add(other Listing[T]) {
	l.Items = append(l.Items, other.Items...)
	l.Gaps = append(l.Gaps, other.Gaps...)
}

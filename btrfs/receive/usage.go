package receive

// Usage estimates the bytes that the snapshots of r occupy together. It is the
// size of the oldest snapshot plus the streams received since, including those of
// pruned snapshots. Pruned streams count for at most the size of the next snapshot
// that is kept, so overwritten data does not accumulate. An inserted snapshot adds
// the data that the next one lacks.
func (r Replica) Usage() int64 {
	var sum, largest int64
	var previous *Received // the last one that was not inserted
	for i := range r.Snapshots {
		s := &r.Snapshots[i]
		added := s.SizeBytes
		switch {
		case !s.Before.IsZero() && i+1 < len(r.Snapshots):
			added = min(added, s.bytesBeyond(&r.Snapshots[i+1]))
		case previous == nil:
			previous = s
		default:
			added = min(added, s.TotalBytes-previous.TotalBytes)
			previous = s
		}
		sum += max(added, s.StreamBytes, 0)
		largest = max(largest, s.SizeBytes)
	}
	return max(sum, largest) // the sum is too low if older sidecars record no size
}

// UsageWith is like Usage, with some bins. Those from after the oldest snapshot may have the same data as the snapshots, so
// together with these they count for at most that snapshot and the streams since.
func (r Replica) UsageWith(bins []Bin) int64 {
	usage := r.Usage()
	if len(r.Snapshots) == 0 {
		return usage
	}
	oldest := &r.Snapshots[0]
	var earlier, later int64
	for _, bin := range bins {
		if bin.Day.Before(oldest.Received) {
			earlier += bin.Bytes
		} else {
			earlier += bin.InsertedBytes
			later += bin.Bytes - bin.InsertedBytes
		}
	}
	return earlier + max(usage, min(usage+later, oldest.SizeBytes+r.totalBytes()-oldest.TotalBytes))
}

// totalBytes returns the length of all streams that r has received.
func (r Replica) totalBytes() int64 {
	if len(r.Snapshots) == 0 {
		return 0
	}
	return r.Snapshots[len(r.Snapshots)-1].TotalBytes
}

// Measuring a snapshot reads all its metadata. Unless Spec.Measure is set, that
// happens each time the streams add up to a fraction of the snapshot's size.
const (
	measureFraction = 8
	minMeasureStep  = 16 << 20 // bytes
)

// inferSize returns an upper bound for the size of the snapshot that a stream
// produced. It returns false if the snapshot has to be measured.
func inferSize(r Replica, s *Spec, streamBytes int64) (int64, bool) {
	if s.Parent.IsZero() && s.Relative == nil {
		return streamBytes, true
	}
	var parentSize int64
	for i := range r.Snapshots {
		if r.Snapshots[i].Snapshot == s.Parent {
			parentSize = r.Snapshots[i].SizeBytes
		}
	}
	step := max(parentSize/measureFraction, minMeasureStep)
	due := r.totalBytes()%step+streamBytes >= step
	return parentSize + streamBytes, parentSize > 0 && !due && !s.Measure
}

package certs

// Admitted returns the admit records in s that id signed, sorted by hash. Revoking id
// invalidates these admissions unless they are listed in [RevokeBody.Keeps].
func Admitted(s *RecordSet, id ID) []Record {
	var admits []Record
	for _, h := range s.sorted {
		if r := s.records[h]; r.id == id && r.Kind() == Admit {
			admits = append(admits, r)
		}
	}
	return admits
}

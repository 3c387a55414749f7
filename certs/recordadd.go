package certs

import (
	"errors"
	"slices"
)

// Add inserts records, which may be in any order. It returns the newly added records in
// an order suitable for sending. These may include records from earlier calls that were
// waiting for their issuer to become known.
//
// A rejected record does not affect the others. The error joins an *[IntakeError] for
// each limit that an issuer reached and a *[MeshError] for each foreign mesh.
func (s *RecordSet) Add(records ...Record) (added []Record, err error) {
	in := insertion{set: s, byIssuer: map[ID][]Record{}, refused: map[string]error{}}
	for _, r := range records {
		in.adoptMesh(r)
	}
	for _, r := range slices.Concat(s.waiting, records) {
		in.classify(r)
	}
	in.insertKnown()
	s.waiting = in.stillWaiting(slices.Concat(s.waiting, records))
	return in.stillPresent(), in.err()
}

// insertion holds the state of one call to Add.
type insertion struct {
	set      *RecordSet
	byIssuer map[ID][]Record // records not yet processed
	added    []Record
	refused  map[string]error
	order    []string // keys of refused, in order of occurrence
}

// adoptMesh sets the mesh ID from r if r is a genesis record and the set has no mesh yet.
func (in *insertion) adoptMesh(r Record) {
	if r.Kind() == Genesis && in.set.mesh.IsZero() {
		in.set.mesh = r.Mesh()
	}
}

func (in *insertion) classify(r Record) {
	switch {
	case r.Mesh() != in.set.mesh || r.Kind() == 0:
		in.refuse(&MeshError{Got: r.Mesh(), Want: in.set.mesh})
	case r.Kind() == Genesis:
		in.insert(r)
	default:
		in.byIssuer[r.id] = append(in.byIssuer[r.id], r)
	}
}

// insertKnown inserts the records of all known issuers, including issuers that become
// known along the way.
func (in *insertion) insertKnown() {
	var ready []ID
	for id := range in.byIssuer {
		if in.set.known[id] {
			ready = append(ready, id)
		}
	}
	slices.SortFunc(ready, ID.Compare)
	for len(ready) > 0 {
		id := ready[0]
		ready = ready[1:]
		for _, r := range in.byIssuer[id] {
			if subject, fresh := in.insert(r); fresh && len(in.byIssuer[subject]) > 0 {
				ready = append(ready, subject)
			}
		}
		delete(in.byIssuer, id)
	}
}

// insert adds r unless the set already has it, has a newer description or is full. If r
// makes a new key known, insert returns that key and true.
func (in *insertion) insert(r Record) (subject ID, fresh bool) {
	if in.set.Has(r.hash) || in.set.stale(r) {
		return ID{}, false
	}
	if err := in.set.put(r); err != nil {
		in.refuse(err)
		return ID{}, false
	}
	in.added = append(in.added, r)
	return in.set.markKnown(r)
}

func (in *insertion) refuse(err error) {
	text := err.Error()
	if in.refused[text] == nil {
		in.refused[text] = err
		in.order = append(in.order, text)
	}
}

func (in *insertion) err() error {
	errs := make([]error, 0, len(in.order))
	for _, text := range in.order {
		errs = append(errs, in.refused[text])
	}
	return errors.Join(errs...)
}

// stillPresent returns the added records, except those superseded in the same call.
func (in *insertion) stillPresent() []Record {
	in.added = slices.DeleteFunc(in.added, func(r Record) bool { return !in.set.Has(r.hash) })
	return in.added
}

// stillWaiting returns the records whose issuer remains unknown, without duplicates. It
// keeps the most recent ones that fit in maxWaitingBytes.
func (in *insertion) stillWaiting(all []Record) []Record {
	seen := map[RecordHash]bool{}
	var rest []Record
	room := maxWaitingBytes
	for _, r := range slices.Backward(all) {
		if len(in.byIssuer[r.id]) == 0 || r.Mesh() != in.set.mesh || seen[r.hash] {
			continue
		}
		room -= r.Size()
		if room < 0 {
			break
		}
		seen[r.hash] = true
		rest = append(rest, r)
	}
	slices.Reverse(rest)
	return rest
}

// stale reports whether r is a description that one in the set supersedes.
func (s *RecordSet) stale(r Record) bool {
	d, ok := r.body.(Description)
	old, has := s.records[s.newest[r.id]]
	if !ok || !has {
		return false
	}
	o, ok := old.body.(Description)
	oldWinsTie := o.Seq == d.Seq && old.hash.Compare(r.hash) > 0
	return ok && (o.Seq > d.Seq || oldWinsTie)
}

// put inserts r in place of the description it supersedes, if any. The error is
// an *[IntakeError].
func (s *RecordSet) put(r Record) error {
	var old Record
	if r.Kind() == Describe {
		old = s.records[s.newest[r.id]]
	}
	after, limit, maximum := s.usage[r.id].charge(r.Kind(), r.Size(), old.Size(), s.bytes)
	if limit != "" {
		return &IntakeError{Issuer: r.id, Limit: limit, Max: maximum}
	}
	if old.Size() > 0 {
		s.drop(old.hash)
	}
	if r.Kind() == Describe {
		s.newest[r.id] = r.hash
	}
	s.usage[r.id] = after
	s.bytes += r.Size() - old.Size()
	s.records[r.hash] = r
	at, _ := slices.BinarySearchFunc(s.sorted, r.hash, RecordHash.Compare)
	s.sorted = slices.Insert(s.sorted, at, r.hash)
	return nil
}

func (s *RecordSet) drop(hash RecordHash) {
	delete(s.records, hash)
	if at, ok := slices.BinarySearchFunc(s.sorted, hash, RecordHash.Compare); ok {
		s.sorted = slices.Delete(s.sorted, at, at+1)
	}
}

// markKnown marks the key that the newly inserted record r introduces as known. It
// returns that key and true if the key was unknown before.
func (s *RecordSet) markKnown(r Record) (ID, bool) {
	var id ID
	switch b := r.body.(type) {
	case GenesisBody:
		id, s.founder = b.Founder, b.Founder
	case AdmitBody:
		id = b.Subject
	}
	if id.IsZero() || s.known[id] {
		return ID{}, false
	}
	s.known[id] = true
	return id, true
}

// inOrder returns all records in the order documented for [RecordSet.All]. Equal sets
// produce the same order.
func (s *RecordSet) inOrder() []Record {
	byIssuer := map[ID][]Record{}
	var last []Record
	for _, h := range s.sorted {
		r := s.records[h]
		if r.Kind() == Describe {
			last = append(last, r)
			continue
		}
		byIssuer[r.id] = append(byIssuer[r.id], r)
	}
	if genesis := s.records[RecordHash(s.mesh)]; genesis.Size() > 0 {
		byIssuer[s.founder] = append([]Record{genesis}, byIssuer[s.founder]...)
	}
	return append(walk(s.founder, byIssuer, len(s.sorted)), last...)
}

// walk lists each record once, following admissions breadth-first from the founder.
func walk(founder ID, byIssuer map[ID][]Record, size int) []Record {
	all := make([]Record, 0, size)
	for queue := []ID{founder}; len(queue) > 0; queue = queue[1:] {
		for i, r := range byIssuer[queue[0]] {
			if i > 0 && r.Kind() == Genesis {
				continue // already listed first
			}
			if b, ok := r.body.(AdmitBody); ok {
				queue = append(queue, b.Subject)
			}
			all = append(all, r)
		}
		delete(byIssuer, queue[0])
	}
	return all
}

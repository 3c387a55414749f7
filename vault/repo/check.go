package repo

import (
	"bytes"
	"context"
	"maps"
	"math/rand/v2"
	"slices"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// CheckOptions say how much Check reads.
type CheckOptions struct {
	SampleBlobs int  // random blobs to authenticate
	ReadAll     bool // authenticate every pack, index file and snapshot file
	// Part selects packs to authenticate. The last part also includes the index files, snapshot files and trees.
	Part Part
	// Progress receives the total of the bytes read from packs so far. It may be nil.
	Progress func(bytes int64)
	// Wait is called before each download from a pack, as for Reader.LimitReads. It may be nil.
	Wait func(ctx context.Context, bytes int) error
}

func (o CheckOptions) readsMetadata() bool { return o.ReadAll || o.Part.To == PartEnd }

// Findings describe the damage in a repository.
type Findings struct {
	MissingPacks []format.ID      // in the index, but not in the storage
	BadPacks     []format.ID      // of the wrong size, or with a bad blob or header
	BadFiles     []backend.Handle // an unreadable index or snapshot file; the config or our key file, also if missing
	LostBlobs    int              // needed by a snapshot, but without a good copy; the count stops at 524,288
	Damaged      []format.ID      // snapshots that need a lost blob
	Unindexed    []format.ID      // those of Damaged that can be read, because only the index has lost their blobs
	ReadBytes    int64            // from packs
}

// IsClean reports whether no damage was found.
func (f Findings) IsClean() bool {
	return len(f.MissingPacks)+len(f.BadPacks)+len(f.BadFiles)+len(f.Damaged)+f.LostBlobs == 0
}

// Check compares the storage's listings with the index, verifies the config and the key file, and authenticates
// blobs. It also reads every file that failed an earlier read. It walks the trees of the snapshots that are not known
// to be complete, and all trees after any sign of damage. It runs under a shared lock and changes nothing.
//
// Storage that cannot be reached is an error, not a finding. Check cannot tell a deleted snapshot from a forgotten one.
func (r *Repository) Check(ctx context.Context, options CheckOptions) (Findings, error) {
	var findings Findings
	r.index.retryUnreadable()
	r.EndRound(ctx)
	err := r.Read(ctx, func(ctx context.Context, s *Reader) (err error) {
		s.LimitReads(options.Wait)
		findings, err = s.check(ctx, options)
		return err
	})
	if err != nil {
		return Findings{}, err
	}
	return findings, nil
}

// checker is the state of one Check.
type checker struct {
	session   *Reader
	options   CheckOptions
	before    healthState
	view      *view
	snapshots snapshotSurvey
	damage    *damage
	reader    verifier
	readBytes int64
}

func (s *Reader) check(ctx context.Context, options CheckOptions) (findings Findings, err error) {
	snapshots, err := s.surveySnapshots(ctx)
	if err != nil {
		return Findings{}, err
	}
	err = s.withView(func(v *view) (err error) {
		c := &checker{session: s, options: options, before: s.repo.health.get(), view: v, snapshots: snapshots, damage: newDamage()}
		c.reader = verifier{session: s, progress: c.countRead}
		findings, err = c.run(ctx)
		return err
	})
	return findings, err
}

func (c *checker) countRead(bytes int64) {
	c.readBytes += bytes
	if c.options.Progress != nil {
		c.options.Progress(c.readBytes)
	}
}

func (c *checker) run(ctx context.Context) (Findings, error) {
	badFiles, err := c.checkFiles(ctx)
	if err != nil {
		return Findings{}, err
	}
	stored, err := list(ctx, c.session.repo.store, backend.Pack)
	if err != nil {
		return Findings{}, err
	}
	if err := c.checkPacks(ctx, stored); err != nil {
		return Findings{}, err
	}
	damaged, lostBlobs, err := c.checkTrees(ctx)
	if err != nil {
		return Findings{}, err
	}
	findings := Findings{
		MissingPacks: slices.SortedFunc(maps.Keys(c.damage.missingPacks), format.ID.Compare),
		BadPacks:     slices.SortedFunc(maps.Keys(c.damage.badOffsets), format.ID.Compare),
		BadFiles:     badFiles,
		LostBlobs:    lostBlobs,
		Damaged:      damaged,
		ReadBytes:    c.readBytes,
	}
	findings.Unindexed, err = c.completeWithStrays(ctx, damaged)
	if err != nil {
		return Findings{}, err
	}
	c.record(findings, stored)
	return findings, nil
}

func (c *checker) checkFiles(ctx context.Context) ([]backend.Handle, error) {
	r := c.session.repo
	bad, err := r.badIdentityFiles(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range r.index.unreadableFiles().sorted() {
		bad = append(bad, handle(backend.Index, id))
	}
	for _, id := range c.snapshots.unreadable {
		bad = append(bad, handle(backend.Snapshot, id))
	}
	indexFiles, err := list(ctx, r.store, backend.Index)
	if err != nil {
		return nil, err
	}
	badIndexFiles, err := c.reread(ctx, backend.Index, indexFiles, c.view.files())
	if err != nil {
		return nil, err
	}
	expected := listing{}
	for _, root := range c.snapshots.roots {
		expected[root.snapshot] = c.snapshots.files[root.snapshot]
		if content := c.session.cachedSnapshotFile(root.snapshot); content != nil {
			expected[root.snapshot] = int64(len(content))
		}
	}
	badSnapshots, err := c.reread(ctx, backend.Snapshot, c.snapshots.files, expected)
	if err != nil {
		return nil, err
	}
	return slices.Concat(bad, badIndexFiles, badSnapshots), nil
}

// reread returns the files that we once read and that have changed since. It reads only those in doubt.
func (c *checker) reread(ctx context.Context, kind backend.Kind, stored, expected listing) ([]backend.Handle, error) {
	var bad []backend.Handle
	for _, id := range expected.sorted() {
		inDoubt := c.options.readsMetadata() || stored[id] != expected[id] || slices.Contains(c.before.Suspects, id)
		if !stored.has(id) || !inDoubt {
			continue
		}
		_, err := loadFile(ctx, c.session.repo.store, handle(kind, id), stored[id])
		if err != nil && !isDamage(err) {
			return nil, err
		}
		if err != nil && !isMissing(err) { // a concurrent session may have forgotten it
			bad = append(bad, handle(kind, id))
		}
	}
	return bad, nil
}

// badIdentityFiles returns those of the config and our key file that are missing or altered. A key file that is
// missing beside others has been revoked, and must not come back. restic never removes the last one.
func (r *Repository) badIdentityFiles(ctx context.Context) ([]backend.Handle, error) {
	var bad []backend.Handle
	for _, h := range []backend.Handle{configHandle, r.identity.keyHandle()} {
		content, err := loadUnlisted(ctx, r.store, h)
		if err != nil && !isDamage(err) {
			return nil, err
		}
		if h.Kind == backend.Key && isMissing(err) {
			others, err := loadKeyFiles(ctx, r.store)
			if err != nil || len(others) > 0 {
				return bad, err
			}
		}
		if !bytes.Equal(content, r.identity.files()[h]) {
			bad = append(bad, h)
		}
	}
	return bad, nil
}

func (c *checker) checkPacks(ctx context.Context, stored listing) error {
	indexed := c.view.packs()
	toRead := listing{}
	for id, row := range indexed {
		switch {
		case !stored.has(id):
			c.damage.missingPacks[id] = true
		case c.options.ReadAll || c.options.Part.has(id) || stored[id] != row.size:
			toRead[id] = stored[id]
		}
	}
	failedSamples, err := c.sample(ctx)
	if err != nil {
		return err
	}
	for _, id := range slices.Concat(failedSamples, c.before.Suspects) {
		if indexed[id] != nil && stored.has(id) {
			toRead[id] = stored[id]
		}
	}
	return c.view.eachPack(ctx, toRead.sorted(), everyBlob, func(pack format.Pack) error {
		return c.readPack(ctx, pack, stored[pack.ID])
	})
}

// sample returns the packs in which a random blob is bad.
func (c *checker) sample(ctx context.Context) ([]format.ID, error) {
	if c.options.ReadAll {
		return nil, nil
	}
	var failed []format.ID
	for _, ordinal := range chooseDistinct(c.options.SampleBlobs, c.view.records) {
		where, err := c.view.at(ordinal)
		if err != nil {
			return nil, err
		}
		if c.damage.missingPacks[where.pack] || slices.Contains(failed, where.pack) {
			continue
		}
		_, err = c.session.loadStored(ctx, where)
		if isDamage(err) {
			failed = append(failed, where.pack)
		} else if err != nil {
			return nil, err
		}
		c.countRead(int64(where.Length))
	}
	return failed, nil
}

// chooseDistinct returns count random numbers below n, or all of them, by Floyd's algorithm.
func chooseDistinct(count, n int) []int {
	chosen := map[int]bool{}
	for last := n - min(max(count, 0), n); last < n; last++ {
		number := rand.N(last + 1)
		if chosen[number] {
			number = last
		}
		chosen[number] = true
	}
	return slices.Sorted(maps.Keys(chosen))
}

// readPack authenticates every byte of a pack: the blobs, and a header that must agree with the index and the size.
func (c *checker) readPack(ctx context.Context, pack format.Pack, size int64) error {
	err := c.reader.each(ctx, pack, func(e format.Entry, sealed []byte) error {
		if sealed == nil {
			c.damage.addBlob(pack.ID, e)
		}
		return nil
	})
	if err != nil {
		return err
	}
	header, err := c.reader.header(ctx, pack.ID, size)
	if err != nil && !isDamage(err) {
		return err
	}
	if err != nil || !slices.Equal(header, pack.Blobs) {
		c.damage.addPack(pack.ID)
	}
	return nil
}

func (c *checker) checkTrees(ctx context.Context) (damaged []format.ID, lostBlobs int, err error) {
	skip := map[format.ID]bool{}
	if c.damage.isEmpty() && !c.options.readsMetadata() {
		for _, id := range c.before.Complete {
			skip[id] = true
		}
	}
	w := newWalker(c.session, c.view, c.damage)
	for _, root := range c.snapshots.roots {
		if skip[root.snapshot] {
			continue
		}
		complete, err := w.walk(ctx, root.tree, 0)
		if err != nil {
			return nil, 0, err
		}
		if !complete {
			damaged = append(damaged, root.snapshot)
		}
	}
	return damaged, len(w.lost), nil
}

// record tells the next Check and Repair where to look.
func (c *checker) record(findings Findings, stored listing) {
	suspects := slices.Clone(findings.BadPacks)
	for _, h := range findings.BadFiles {
		if id, err := format.ParseID(h.Name); err == nil {
			suspects = append(suspects, id)
		}
	}
	indexed := c.view.packs()
	for _, id := range c.before.Suspects {
		if stored.has(id) && indexed[id] == nil {
			suspects = append(suspects, id) // unread; Repair must not index it on the word of its header
		}
	}
	var complete []format.ID
	for _, root := range c.snapshots.roots {
		if c.damage.isEmpty() && !slices.Contains(findings.Damaged, root.snapshot) {
			complete = append(complete, root.snapshot)
		}
	}
	c.session.repo.health.update(func(s *healthState) {
		if s.Alarms != c.before.Alarms {
			s.addSuspects(suspects)
			return
		}
		s.NeedsCheck = false
		s.Intact = c.damage.isEmpty() && len(findings.Damaged) == 0
		s.Complete = complete
		s.Suspects = nil
		s.addSuspects(suspects)
	})
}

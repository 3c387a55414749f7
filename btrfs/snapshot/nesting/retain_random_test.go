package nesting

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// The owner deletes only whole subvolumes, whose copies stay. So a place must never lose a file, even with last=1.
func TestFallbacks_RandomHistories(t *testing.T) {
	const seeds = 1000
	complete := 0
	for seed := range uint64(seeds) {
		w := newConvertWorld(t, seed)
		steps := []func(){w.write, w.convert, w.convert, w.rename, w.sendSome, w.sendSome}
		if !w.byHand { // without a record, a deleted part is like a deleted folder
			steps = append(steps, w.deletePart, w.remakePart, w.recoverDisk)
		}
		w.sendAll()
		for range 4 + w.random.IntN(20) {
			steps[w.random.IntN(len(steps))]()
		}
		w.sendAll()
		if len(w.uncopied) > 0 || w.mixedTimes {
			continue
		}
		complete++
		for _, history := range w.place {
			// The last copy of a deleted share keeps the parts that go with it, and may still wait for others.
			isLive := slices.ContainsFunc(w.live, func(v *volume) bool { return v.lineage == history[0].Lineage })
			if isLive && slices.ContainsFunc(history[:len(history)-1], func(s model.Snapshot) bool { return !w.isListed(s) }) {
				w.fail("all has arrived, but %d snapshots of %s stay", len(history), history[0].Name)
			}
		}
	}
	if complete < seeds/4 {
		t.Errorf("only %d histories ended with all copies", complete)
	}
}

// Files that the place had when it was last up to date may move inwards at will, while any parts are paused or late.
func TestFallbacks_PartsThatAreBehind(t *testing.T) {
	for seed := range uint64(300) {
		w := newConvertWorld(t, seed)
		for range 1 + w.random.IntN(4) {
			w.convert()
		}
		w.sendAll()
		steps := []func(){w.moveInwards, w.moveInwards, w.togglePause, w.sendSome, w.sendSome, w.sendAll}
		for range 40 {
			steps[w.random.IntN(len(steps))]()
			if n := len(w.place[0]); w.place[0][0].Share == w.live[0].share && n > len(w.live)+1 { // the newest, the last whole one, and one for each part
				w.fail("%d snapshots of the share stay for %d parts", n, len(w.live)-1)
			}
		}
		for _, v := range w.live {
			v.isPaused = false
		}
		w.sendAll()
		for _, history := range w.place {
			if len(history) > 1 {
				w.fail("all has arrived, but %d snapshots of %s stay", len(history), history[0].Name)
			}
		}
	}
}

// volume is a live subvolume.
type volume struct {
	share, lineage btrfs.UUID
	outer          *volume
	name           string
	files          []int
	conversions    []model.Conversion
	forks          model.Forks
	isPaused       bool
	sequence       uint64
}

// convertWorld is a share with its parts, and one place that keeps last=1 of each.
type convertWorld struct {
	t      *testing.T
	random *rand.Rand
	log    []string
	serial int
	byHand bool // conversions leave no record

	live  []*volume // the first is the share
	place [][]model.Snapshot

	// The oracle uses no provenance.
	content    map[btrfs.UUID][]int // by origin
	backedUp   map[int]bool         // the files that the place has ever had
	uncopied   map[btrfs.UUID]bool  // the lineages that have never arrived
	isBehind   bool                 // the last run left something out
	mixedTimes bool                 // a recovery followed such a run
}

func newConvertWorld(t *testing.T, seed uint64) *convertWorld {
	t.Helper()
	w := &convertWorld{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), byHand: seed%5 == 0,
		content: map[btrfs.UUID][]int{}, backedUp: map[int]bool{}, uncopied: map[btrfs.UUID]bool{},
	}
	w.note("seed %d", seed)
	w.create(nil)
	w.write()
	return w
}

func (w *convertWorld) note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf(format, args...))
}

func (w *convertWorld) fail(format string, args ...any) {
	w.note(format, args...)
	w.t.Fatal(strings.Join(w.log, "\n"))
}

func (w *convertWorld) next() int {
	w.serial++
	return w.serial
}

func (w *convertWorld) newUUID() btrfs.UUID {
	n := w.next()
	return btrfs.UUID{byte(n >> 8), byte(n)}
}

func (w *convertWorld) pick() *volume { return w.live[w.random.IntN(len(w.live))] }

func (w *convertWorld) create(outer *volume) *volume {
	id := w.newUUID()
	v := &volume{share: id, lineage: id, outer: outer, name: fmt.Sprint("v", w.serial), sequence: 1}
	w.live = append(w.live, v)
	w.uncopied[id] = true
	return v
}

func (v *volume) isIn(outer *volume) bool { return v != nil && (v == outer || v.outer.isIn(outer)) }

func (w *convertWorld) write() {
	v := w.pick()
	for range 16 {
		v.files = append(v.files, w.next())
	}
	w.note("write to %s", v.name)
}

func (w *convertWorld) convert() {
	outer := w.pick()
	part := w.create(outer)
	files := outer.files
	outer.files = nil
	for _, file := range files {
		to := []*volume{outer, part}[w.random.IntN(2)]
		to.files = append(to.files, file)
	}
	if !w.byHand {
		outer.conversions = append(outer.conversions, model.Conversion{Folder: part.name, Share: part.share})
	}
	w.note("convert %s/%s", outer.name, part.name)
}

func (w *convertWorld) moveInwards() {
	from, to := w.pick(), w.pick()
	if from == to || !to.isIn(from) || len(from.files) == 0 {
		return
	}
	to.files = append(to.files, from.files[0])
	from.files = from.files[1:]
	from.sequence = uint64(w.next())
	to.sequence = from.sequence
	w.note("move a file from %s to %s", from.name, to.name)
}

func (w *convertWorld) togglePause() {
	if part := w.pick(); part.outer != nil {
		part.isPaused = !part.isPaused
		w.note("%s is paused: %t", part.name, part.isPaused)
	}
}

// entryOf returns the record of a part, whose snapshot has the given origin unless it is paused.
func (w *convertWorld) entryOf(v *volume, origin btrfs.UUID) model.Part {
	if !v.isPaused {
		return model.Part{Path: v.name, Share: v.share, Snapshot: origin}
	}
	part := model.Part{Path: v.name, Share: v.share, Excluded: true, Paused: true}
	hasParts := slices.ContainsFunc(w.live, func(inner *volume) bool { return inner.outer == v })
	if !hasParts {
		part.Sequence = v.sequence
	}
	return part
}

// rename may also move a part into another subvolume.
func (w *convertWorld) rename() {
	v := w.pick()
	if to := w.pick(); !w.byHand && !to.isIn(v) {
		v.outer = to
		w.note("move %s into %s", v.name, to.name)
	}
	w.note("rename %s", v.name)
	v.name += "'"
}

func (w *convertWorld) deletePart() {
	if part := w.pick(); part.outer != nil {
		w.live = slices.DeleteFunc(w.live, func(v *volume) bool { return v.isIn(part) })
		w.note("delete %s", part.name)
	}
}

// remakePart puts an empty subvolume in the place of a part.
func (w *convertWorld) remakePart() {
	if old := w.pick(); old.outer != nil {
		w.live = slices.DeleteFunc(w.live, func(v *volume) bool { return v.isIn(old) })
		part := w.create(old.outer)
		part.name = old.name
		part.forks = old.forks.Leaving(old.share)
		w.note("remake %s", part.name)
	}
}

// recoverDisk replaces each subvolume with its newest copy. A part without a copy stays away.
func (w *convertWorld) recoverDisk() {
	w.note("recover")
	w.mixedTimes = w.mixedTimes || w.isBehind
	w.live = nil
	w.recoverFrom(w.place[0], nil)
}

func (w *convertWorld) recoverFrom(history []model.Snapshot, outer *volume) {
	s := history[len(history)-1]
	if slices.ContainsFunc(w.live, func(v *volume) bool { return v.lineage == s.Lineage }) {
		return
	}
	v := &volume{share: w.newUUID(), lineage: s.Lineage, outer: outer, name: s.Name, files: slices.Clone(w.content[s.Origin])}
	w.live = append(w.live, v)
	for _, part := range s.Provenance.Parts {
		for _, inner := range w.place {
			if slices.ContainsFunc(inner, func(s model.Snapshot) bool { return s.Share == part.Share }) {
				w.recoverFrom(inner, v)
			}
		}
	}
}

func (w *convertWorld) sendAll()  { w.send(len(w.live)) }
func (w *convertWorld) sendSome() { w.send(1 + w.random.IntN(len(w.live))) }

// send snapshots all subvolumes. Only n of them arrive, in any order.
func (w *convertWorld) send(n int) {
	w.note("snapshot")
	w.isBehind = n < len(w.live)
	origins := map[*volume]btrfs.UUID{}
	for _, v := range w.live {
		origins[v] = w.newUUID()
	}
	for _, i := range w.random.Perm(len(w.live))[:n] {
		v := w.live[i]
		if v.isPaused {
			continue
		}
		p := model.Provenance{ID: v.lineage, Sequence: v.sequence, Forks: v.forks, ListsParts: true, Conversions: slices.Clone(v.conversions)}
		for _, part := range w.live {
			if part.outer == v {
				p.Parts = append(p.Parts, w.entryOf(part, origins[part]))
			}
		}
		w.receive(model.Snapshot{Origin: origins[v], Share: v.share, Lineage: v.lineage, Name: v.name, Condition: model.Intact, Provenance: p}, v.files)
	}
}

func (w *convertWorld) receive(s model.Snapshot, files []int) {
	w.note("  %s arrives", s.Name)
	if i := slices.IndexFunc(w.place, func(history []model.Snapshot) bool { return history[0].Lineage == s.Lineage }); i >= 0 {
		w.place[i] = append(w.place[i], s)
	} else {
		w.place = append(w.place, []model.Snapshot{s})
	}
	delete(w.uncopied, s.Lineage)
	w.content[s.Origin] = slices.Clone(files)
	for _, file := range files {
		w.backedUp[file] = true
	}
	for w.pruneOne() {
		w.checkFiles()
	}
}

func (w *convertWorld) isListed(s model.Snapshot) bool {
	listsIt := func(outer model.Snapshot) bool {
		return slices.ContainsFunc(outer.Provenance.Parts, func(p model.Part) bool { return p.Snapshot == s.Origin })
	}
	return slices.ContainsFunc(w.place, func(history []model.Snapshot) bool { return slices.ContainsFunc(history, listsIt) })
}

// pruneOne deletes a snapshot that nothing keeps, and reports whether there was one.
func (w *convertWorld) pruneOne() bool {
	holdings := NewHoldings()
	for _, history := range w.place {
		for _, s := range history {
			holdings.Add(s)
		}
	}
	for at, history := range w.place {
		isNewest := func(i int) bool { return i == len(history)-1 }
		kept := holdings.Fallbacks(history, isNewest)
		for i, s := range history {
			if !isNewest(i) && !slices.Contains(kept, i) && !w.isListed(s) {
				w.note("    prune %d of %d of %s", i+1, len(history), s.Name)
				w.place[at] = slices.Delete(history, i, i+1)
				return true
			}
		}
	}
	return false
}

func (w *convertWorld) checkFiles() {
	lost := maps.Clone(w.backedUp)
	for _, history := range w.place {
		for _, s := range history {
			for _, file := range w.content[s.Origin] {
				delete(lost, file)
			}
		}
	}
	if len(lost) > 0 {
		w.fail("%d files have lost their last copy", len(lost))
	}
}

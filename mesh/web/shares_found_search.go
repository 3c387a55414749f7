package web

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

const (
	searchWait    = 500 * time.Millisecond // after which a page shows the answers so far
	maxSearches   = 8
	maxSearchAge  = 5 * time.Minute // for the further pages of a result
	foundPerShare = 500
)

// searchState is the progress of a question to all shares.
type searchState struct {
	answers []fileapi.FoundFiles // the latest of each share
	Silent  []problem.Silence
	Error   *problem.Error
	IsDone  bool
}

// fileSearch is a question to all shares that outlives its request, so that live updates can show further answers.
type fileSearch struct {
	words   string // empty for the recent deletions
	started time.Time
	cancel  context.CancelFunc
	done    chan struct{}
	ready   chan struct{} // closed once every share has answered in part, if something was found by then

	mu      sync.Mutex
	byShare map[string]fileapi.FoundFiles
	state   searchState // without answers
}

// fileSearches holds the latest searches of all sessions. The zero value is empty. It is safe for concurrent use.
type fileSearches struct {
	running sync.WaitGroup

	mu      sync.Mutex
	all     []*fileSearch // oldest first
	stopped bool
}

// searchFiles returns the state of the search that a page shows. A live update or a further page continues the last one.
func (s *Server) searchFiles(r *http.Request, words string) (searchState, error) {
	continues := func(last *fileSearch) bool {
		return isLiveUpdate(r) || (r.Form.Has("page") && time.Since(last.started) < maxSearchAge)
	}
	ask := func(ctx context.Context, send func(fileapi.FoundFiles) error) error {
		if words == "" {
			return s.API.RecentDeletions(ctx, fileapi.ListDeletions{Limit: foundPerShare}, send)
		}
		return s.API.SearchFiles(ctx, fileapi.SearchFiles{Words: words, Limit: foundPerShare}, send)
	}
	search, err := s.searches.open(r.Context(), words, continues, ask)
	if err != nil {
		return searchState{}, err
	}
	ready := search.ready
	if continues(search) { // the first answers have been shown
		ready = nil
	}
	select {
	case <-search.done:
	case <-ready:
	case <-time.After(searchWait - time.Since(search.started)):
	}
	return search.current(), nil
}

type searchFunc func(context.Context, func(fileapi.FoundFiles) error) error

// open returns the last search for some words if continues accepts it, and otherwise replaces it.
func (fs *fileSearches) open(ctx context.Context, words string, continues func(*fileSearch) bool, ask searchFunc) (*fileSearch, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	i := slices.IndexFunc(fs.all, func(one *fileSearch) bool { return one.words == words })
	switch {
	case fs.stopped:
		return nil, errStopping
	case i >= 0 && continues(fs.all[i]):
		return fs.all[i], nil
	case i < 0 && len(fs.all) == maxSearches:
		i = 0
	}
	if i >= 0 {
		fs.all[i].cancel()
		fs.all = slices.Delete(fs.all, i, i+1)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	search := &fileSearch{
		words: words, started: time.Now(), cancel: cancel, done: make(chan struct{}), ready: make(chan struct{}),
		byShare: map[string]fileapi.FoundFiles{},
	}
	fs.all = append(fs.all, search)
	fs.running.Go(func() { search.run(ctx, ask) })
	return search, nil
}

// forget ends all searches, because a restore has outdated them.
func (fs *fileSearches) forget() {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, search := range fs.all {
		search.cancel()
	}
	fs.all = nil
}

// stop ends all searches and waits for them.
func (fs *fileSearches) stop() {
	fs.mu.Lock()
	fs.stopped = true
	fs.mu.Unlock()
	fs.forget()
	fs.running.Wait()
}

func (f *fileSearch) run(ctx context.Context, ask searchFunc) {
	defer close(f.done)
	defer f.cancel()
	ctx, silences := problem.WithSilences(ctx)
	markReady := sync.OnceFunc(func() { close(f.ready) })
	err := ask(ctx, func(found fileapi.FoundFiles) error {
		if f.add(found) {
			markReady()
		}
		return nil
	})
	if ctx.Err() != nil { // its pages go on with the search that has replaced it
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state = searchState{Silent: silences(), IsDone: true}
	if err != nil {
		f.state.Error = problem.AsError(err)
	}
}

// add records an answer. It reports whether there is something to show while every remaining share has answered in part.
func (f *fileSearch) add(found fileapi.FoundFiles) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.byShare[found.Address] = found
	partial, entries := 0, 0
	for _, answer := range f.byShare {
		entries += len(answer.Entries)
		if answer.Partial {
			partial++
		}
	}
	return entries > 0 && partial > 0 && partial == found.Pending
}

func (f *fileSearch) current() searchState {
	f.mu.Lock()
	defer f.mu.Unlock()
	state := f.state
	for _, address := range slices.Sorted(maps.Keys(f.byShare)) {
		state.answers = append(state.answers, f.byShare[address])
	}
	return state
}

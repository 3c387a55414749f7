package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"syscall"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/certs"
	"btrmesh/files/browse"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/places"
	"btrmesh/stream/wire"
)

func TestServeFiles_RefusesReplicaOfAnotherMember(t *testing.T) {
	encoded, err := encode(request{Replica: replicaRef{Source: certs.ID{1}, Share: "photos"}, Snapshots: true})
	if err != nil {
		t.Fatal(err)
	}
	var response bytes.Buffer
	noRelay := func(context.Context, certs.ID, places.Selector) bool { return false }
	svc := New(Deps{Pools: pools.New(nil, slog.New(slog.DiscardHandler)), MayRead: noRelay})
	err = svc.ServeFiles(t.Context(), certs.ID{2}, encoded, &response)
	if !errors.Is(err, &wire.Refusal{Code: wire.NotGranted}) || response.Len() > 0 {
		t.Errorf("answered with %d bytes, %v", response.Len(), err)
	}
}

func responseOf(t *testing.T, records ...record) []byte {
	t.Helper()
	var response bytes.Buffer
	err := writeResponse(&response, func(out recordWriter) (err error) {
		for _, rec := range records {
			err = errors.Join(err, out.write(rec))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return response.Bytes()
}

func TestRemoteStore_AcceptsOnlyFittingAnswers(t *testing.T) {
	match := func(snapshot byte, path string) record {
		e := filetree.Entry{Path: path, Mode: syscall.S_IFREG}
		return record{Match: &browse.Match{Snapshot: btrfs.UUID{snapshot}, Entry: e}}
	}
	search := func(response []byte) ([]browse.Match, error) {
		store := remoteStore{exchange: func(_ context.Context, _ []byte, read func(io.Reader) error) error {
			return read(bytes.NewReader(response))
		}}
		return store.Search(t.Context(), browse.SearchQuery{Snapshots: []btrfs.UUID{{1}}, Range: filetree.Range{Dir: "d"}, Limit: 2})
	}
	valid := responseOf(t, match(1, "d/a"), match(1, "d/\xff"))
	if got, err := search(valid); err != nil || len(got) != 2 || got[1].Entry.Path != "d/\xff" {
		t.Fatalf("a valid answer returned %+v, %v", got, err)
	}
	for size := range valid {
		if got, err := search(valid[:size]); err == nil && len(got) != 2 {
			t.Errorf("an answer truncated to %d bytes was accepted", size)
		}
	}
	for name, records := range map[string][]record{
		"other snapshot":  {match(2, "d/a")},
		"other directory": {match(1, "e/a")},
		"too deep":        {match(1, "d/a/b")},
		"dot-dot":         {match(1, "d/..")},
		"repeated":        {match(1, "d/a"), match(1, "d/a")},
		"too many":        {match(1, "d/a"), match(1, "d/b"), match(1, "d/c")},
		"empty record":    {{}},
		"huge record":     {{End: true, Chunk: &filetree.Chunk{Bytes: make([]byte, maxRecord)}}},
	} {
		if _, err := search(responseOf(t, records...)); !errors.Is(err, filetree.ErrInvalid) {
			t.Errorf("%s: error is %v", name, err)
		}
	}
}

func TestRemoteStore_SplitsLongScope(t *testing.T) {
	var all, selected []string
	var scope filetree.Scope
	for n := range 2000 {
		all = append(all, fmt.Sprintf("%0100d", n))
		if n%2 == 0 {
			selected = append(selected, all[n])
			scope = append(scope, filetree.Spot{Path: all[n]})
		}
	}
	want := selected[1:901]
	store := remoteStore{exchange: func(_ context.Context, encoded []byte, read func(io.Reader) error) error {
		req, err := decode[request](encoded)
		if err != nil || len(encoded) > wire.MaxFileData {
			t.Fatalf("request of %d bytes: %v", len(encoded), err)
		}
		var records []record
		for _, name := range all {
			if req.Search.Range.Contains(name) && req.Search.InScope(name) {
				e := filetree.Entry{Path: name, Mode: syscall.S_IFREG}
				records = append(records, record{Match: &browse.Match{Snapshot: btrfs.UUID{1}, Entry: e}})
			}
		}
		return read(bytes.NewReader(responseOf(t, records[:min(len(records), req.Search.Limit)]...)))
	}}
	q := browse.SearchQuery{Snapshots: []btrfs.UUID{{1}}, Range: filetree.Range{Dir: ".", After: all[0]}, Limit: 900, Only: scope}
	got, err := store.Search(t.Context(), q)
	if err != nil || !slices.EqualFunc(got, want, func(m browse.Match, name string) bool { return m.Entry.Path == name }) {
		t.Errorf("got %d other matches, %v", len(got), err)
	}
}

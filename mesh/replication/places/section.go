package places

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/stream/wire"
)

// Section names a list that a member can be asked for. No section holds a secret.
type Section string

// The sections, with the type of their items.
const (
	Pools     Section = "pools"     // control.Pool
	Shares    Section = "shares"    // control.Share
	Tasks     Section = "tasks"     // control.Task
	History   Section = "history"   // control.Run
	Replicas  Section = "replicas"  // control.Replica
	Checks    Section = "checks"    // control.Check, those that concern the caller
	Snapshots Section = "snapshots" // control.Snapshot, of one of the caller's replicas
	Points    Section = "points"    // snapshots.Point, of any replica or share
	Holdings  Section = "holdings"  // Replica, those that the caller may read
	Records   Section = "records"   // Record, of one of those
	Bins      Section = "bins"      // Bin, of one of those
	Size      Section = "size"      // int64, the bytes in one snapshot of those
	Space     Section = "space"     // space.Pool, one for each of the caller's replicas
	Thinning  Section = "thinning"  // thinning.Forecast, exactly one

	Verification Section = "verification" // verify.Report, exactly one; of a replica that the caller may read
)

// Request is the JSON body of a wire.QueryStatus.
type Request struct {
	Section  Section                `json:"section"`
	From     int                    `json:"from"` // the number of items already received
	History  control.HistoryRequest `json:"history,omitzero"`
	Replica  Selector               `json:"replica,omitzero"`
	Thinning thinning.Question      `json:"thinning,omitzero"`
	Verify   VerifyStep             `json:"verify,omitzero"`
	// Brief is set in every request for Holdings. Without it, 1.3.0 omits the relayed copies.
	Brief bool `json:"brief,omitempty"`
}

// VerifyStep starts the verification of a replica or, with Started, follows it.
type VerifyStep struct {
	Started time.Time `json:"started,omitzero"` // as in the first answer
	Cancel  bool      `json:"cancel,omitempty"`
}

// Selector selects the replica for the sections Snapshots, Points, Records, Bins, Size and Verification.
type Selector struct {
	Pool   string   `json:"pool"`
	Key    string   `json:"key"`
	Keep   string   `json:"keep,omitempty"`  // the policy to evaluate instead of the current one
	Source certs.ID `json:"source,omitzero"` // not for Snapshots

	Snapshot btrfs.UUID `json:"snapshot,omitzero"` // its origin; only for Size

	// Without a Key, Points lists the snapshots beside the share that has this ID or subvolume.
	ShareID   btrfs.UUID `json:"share_id,omitzero"`
	Subvolume btrfs.UUID `json:"subvolume,omitzero"`
}

// Page is the JSON body of the answer.
type Page[T any] struct {
	Items  []T               `json:"items"`
	More   bool              `json:"more,omitempty"`
	Silent []problem.Silence `json:"silent,omitempty"` // pools that could not be read
	// Stamp changes when the positions of the items do. It is empty if the holder does not track that.
	Stamp string `json:"stamp,omitempty"`
}

// Limits of one Read, which reports the rest as a gap.
const (
	MaxPages = 32
	MaxItems = 16 << 10 // an empty item takes more memory than bytes on the wire

	// A restore needs the whole of Holdings, Records and Snapshots, and no other command waits for them.
	maxRestorePages = 1024
	maxRestoreItems = 64 << 10

	maxRestarts = 5
	pageBytes   = 48 << 10         // of items; an answer may have 60 KiB in all
	pageTimeout = 45 * time.Second // disks may have to spin up
)

func (s Section) limits() (pages, items int) {
	if s == Holdings || s == Records || s == Snapshots || s == Points {
		return maxRestorePages, maxRestoreItems
	}
	return MaxPages, MaxItems
}

var errListChanged = errors.New("the list changed while it was read")

// Read asks a member for a whole section, page by page. Unread pools and a truncated answer are gaps.
func Read[T any](ctx context.Context, c *contact.Service, peer certs.ID, req Request) (model.Listing[T], error) {
	for range maxRestarts {
		listing, err := readOnce[T](ctx, c, peer, req)
		if !errors.Is(err, errListChanged) {
			return listing, err
		}
	}
	return model.Listing[T]{}, errListChanged
}

func readOnce[T any](ctx context.Context, c *contact.Service, peer certs.ID, req Request) (model.Listing[T], error) {
	name := c.Peers.NameOf(peer)
	maxPages, maxItems := req.Section.limits()
	listing := model.Listing[T]{Items: []T{}}
	var stamp string
	for number := range maxPages {
		req.From = len(listing.Items)
		page, err := readPage[T](ctx, c, peer, req)
		if err != nil {
			return model.Listing[T]{}, err
		}
		if number > 0 && page.Stamp != stamp {
			return model.Listing[T]{}, errListChanged
		}
		stamp = page.Stamp
		listing.Items = append(listing.Items, page.Items...)
		for _, one := range page.Silent {
			gap := model.Gap{Appliance: name, Pool: one.Pool, Reason: one.Reason.String()}
			if len(listing.Gaps) < maxGaps && !slices.Contains(listing.Gaps, gap) {
				listing.Gaps = append(listing.Gaps, gap)
			}
		}
		if !page.More && len(listing.Items) <= maxItems {
			return listing, nil
		}
		if len(page.Items) == 0 || len(listing.Items) >= maxItems {
			break
		}
	}
	listing.Items = listing.Items[:min(len(listing.Items), maxItems)]
	reason := fmt.Sprintf("its list of %s was cut off after %d entries", req.Section, len(listing.Items))
	listing.Gaps = append(listing.Gaps, model.Gap{Appliance: name, Reason: reason})
	return listing, nil
}

// maxGaps limits the unread pools that one member can report.
const maxGaps = 1000

func readPage[T any](ctx context.Context, c *contact.Service, peer certs.ID, req Request) (Page[T], error) {
	body, err := json.Marshal(req)
	if err != nil {
		return Page[T]{}, fmt.Errorf("encode the request for %s: %w", req.Section, err)
	}
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	answer, err := c.Net.Query(ctx, peer, wire.Query{Kind: wire.QueryStatus, Body: body})
	if err != nil {
		return Page[T]{}, err
	}
	var page Page[T]
	if err := json.Unmarshal(answer.Body, &page); err != nil {
		return Page[T]{}, fmt.Errorf("read %s of %s: %w", req.Section, peer.Short(), err)
	}
	return page, nil
}

// Answer returns the page of a list that a request asks for. list must be a slice.
func Answer(req Request, list any, unread []problem.Silence) (wire.Answer, error) {
	items := reflect.ValueOf(list)
	if items.Kind() != reflect.Slice {
		return wire.Answer{}, fmt.Errorf("encode %s: %T is not a list", req.Section, list)
	}
	page := Page[json.RawMessage]{Items: []json.RawMessage{}, Silent: unread, Stamp: stampOf(list)}
	size := 0
	for i := req.From; i < items.Len(); i++ {
		item, err := json.Marshal(items.Index(i).Addr().Interface())
		if err != nil {
			return wire.Answer{}, fmt.Errorf("encode %s: %w", req.Section, err)
		}
		size += len(item)
		if size > pageBytes {
			page.More = true
			break
		}
		page.Items = append(page.Items, item)
	}
	if page.More && len(page.Items) == 0 {
		return wire.Answer{}, errors.New("item exceeds the maximum response size")
	}
	body, err := json.Marshal(page)
	if err != nil {
		return wire.Answer{}, fmt.Errorf("encode %s: %w", req.Section, err)
	}
	return wire.Answer{Body: body}, nil
}

// stampOf hashes the identities in the lists that a restore relies on. Otherwise a deletion between two
// pages would hide an item.
func stampOf(list any) string {
	var identities []byte
	switch items := list.(type) {
	case []Replica:
		for _, r := range items {
			identities = fmt.Append(identities, r.Copy.ID)
		}
	case []Record:
		for _, r := range items {
			identities = append(identities, r.Name...)
		}
	default:
		return ""
	}
	sum := sha256.Sum256(identities)
	return hex.EncodeToString(sum[:8])
}

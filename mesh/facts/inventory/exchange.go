package inventory

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// Limits of one report.
const (
	maxEntries       = 16 << 10       // pools, tasks or copies
	maxNestedEntries = 8 * maxEntries // parts, alarms, forks and epochs of all tasks and copies
	maxReportBytes   = 32 << 20       // as JSON; a task and a copy take about 1.3 kB together
	pageBytes        = 48 << 10
	maxOutgoing      = 4 // concurrent reads by one member
)

var errTooLarge = errors.New("the report is too large")

// encode returns a report as JSON, compressed with S2.
func encode(r Report) ([]byte, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("encode report: %w", err)
	}
	return s2.Encode(nil, text), nil //nolint:staticcheck // members and stored reports use S2
}

func decode(data []byte) (Report, error) {
	if size, err := s2.DecodedLen(data); err == nil && size > maxReportBytes {
		return Report{}, errTooLarge
	}
	text, err := s2.Decode(nil, data)
	if err != nil {
		return Report{}, fmt.Errorf("decode report: %w", err)
	}
	// An empty entry takes far more memory than text, so count before allocating.
	var count struct{ Pools, Tasks, Copies, Goals, Policies []struct{} }
	if err := json.Unmarshal(text, &count); err != nil {
		return Report{}, fmt.Errorf("decode report: %w", err)
	}
	if max(len(count.Pools), len(count.Tasks), len(count.Copies), len(count.Goals), len(count.Policies)) > maxEntries {
		return Report{}, errTooLarge
	}
	var inner struct {
		Tasks, Copies []struct {
			Parts, Alarms, Forks, Epochs []struct{}
			Base                         struct{ Forks, Epochs []struct{} } `json:"base_position"`
		}
	}
	if err := json.Unmarshal(text, &inner); err != nil {
		return Report{}, fmt.Errorf("decode report: %w", err)
	}
	nested := 0
	for _, entry := range slices.Concat(inner.Tasks, inner.Copies) {
		nested += len(entry.Parts) + len(entry.Alarms) + len(entry.Forks) + len(entry.Base.Forks)
		nested += len(entry.Epochs) + len(entry.Base.Epochs)
	}
	if nested > maxNestedEntries {
		return Report{}, errTooLarge
	}
	var r Report
	if err := json.Unmarshal(text, &r); err != nil {
		return Report{}, fmt.Errorf("decode report: %w", err)
	}
	return r, nil
}

// encodedReport is kept while a member reads it, so that all pages describe one moment.
type encodedReport struct {
	token uint64
	data  []byte
}

// Answer serves wire.QueryInventory.
func (svc *Service) Answer(ctx context.Context, peer certs.ID, body []byte) (wire.Answer, error) {
	req, err := wire.ParseBody[wire.InventoryRequest](body)
	if err != nil {
		return wire.Answer{}, err
	}
	var page wire.InventoryPage
	var report encodedReport
	if req.Token == 0 {
		page, report, err = svc.beginAnswer(ctx, req)
	} else {
		report, err = svc.takeOutgoing(peer, req.Token)
	}
	if err != nil {
		return wire.Answer{}, err
	}
	page.Data = report.data[min(req.Offset, uint64(len(report.data))):]
	if len(page.Data) > pageBytes {
		page.Data, page.Token = page.Data[:pageBytes], report.token
		svc.mu.Lock()
		svc.outgoing[peer] = append(svc.outgoing[peer], report)
		if len(svc.outgoing[peer]) > maxOutgoing {
			svc.outgoing[peer] = slices.Delete(svc.outgoing[peer], 0, 1)
		}
		svc.mu.Unlock()
	}
	answer, err := wire.BodyOf(page)
	return wire.Answer{Body: answer}, err
}

// beginAnswer returns the first page without its data, and the report to send.
func (svc *Service) beginAnswer(ctx context.Context, req wire.InventoryRequest) (page wire.InventoryPage, _ encodedReport, _ error) {
	obtain := svc.newScan
	if req.Recent {
		obtain = svc.recentScan
	}
	asked := svc.stamp()
	scan, err := obtain(ctx)
	if err != nil {
		return page, encodedReport{}, err
	}
	version, err := scan.version()
	if err != nil {
		return page, encodedReport{}, err
	}
	age := max(asked.monotonic.Sub(scan.began.monotonic), 0)
	page.AgeMillis = uint32(min((age + time.Millisecond - 1).Milliseconds(), math.MaxUint32))
	page.Unchanged = req.Recent && req.Have == version
	if page.Unchanged {
		return page, encodedReport{}, nil
	}
	data, err := scan.encoded()
	return page, encodedReport{token: rand.Uint64() | 1, data: data}, err
}

// takeOutgoing removes and returns the report that a member is reading.
func (svc *Service) takeOutgoing(peer certs.ID, token uint64) (encodedReport, error) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for i, report := range svc.outgoing[peer] {
		if report.token == token {
			svc.outgoing[peer] = slices.Delete(svc.outgoing[peer], i, i+1)
			return report, nil
		}
	}
	return encodedReport{}, &wire.Refusal{Code: wire.Busy, Text: "the report has expired"}
}

// reply is the answer of a member to a request for its report.
type reply struct {
	report    Report        // zero if unchanged
	age       time.Duration // of the scan, when the request arrived
	unchanged bool
}

// fetch asks a member for its report.
func (svc *Service) fetch(ctx context.Context, peer certs.ID, req wire.InventoryRequest) (reply, error) {
	asked := svc.Now()
	got, err := readPages(req, func(q wire.Query) (wire.Answer, error) { return svc.Net.Query(ctx, peer, q) })
	if err != nil || got.unchanged {
		return got, err
	}
	svc.Clock.Hear(got.report.At)
	got.report.attribute(peer, asked.Add(-got.age))
	return got, nil
}

func readPages(req wire.InventoryRequest, query func(wire.Query) (wire.Answer, error)) (reply, error) {
	var got reply
	var data []byte
	for range maxReportBytes / pageBytes {
		body, err := wire.BodyOf(req)
		if err != nil {
			return reply{}, err
		}
		answer, err := query(wire.Query{Kind: wire.QueryInventory, Body: body})
		if err != nil {
			return reply{}, err
		}
		page, err := wire.ParseBody[wire.InventoryPage](answer.Body)
		if err != nil {
			return reply{}, err
		}
		if req.Recent {
			got.age = time.Duration(page.AgeMillis) * time.Millisecond
			got.unchanged = page.Unchanged && req.Have != 0
		}
		if got.unchanged {
			return got, nil
		}
		data = append(data, page.Data...)
		if page.Token == 0 {
			got.report, err = decode(data)
			return got, err
		}
		req = wire.InventoryRequest{Token: page.Token, Offset: uint64(len(data))}
	}
	return reply{}, errTooLarge
}

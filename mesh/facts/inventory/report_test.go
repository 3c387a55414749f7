package inventory

import (
	"crypto/rand"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

func TestAttribute_UsesLocalClockAndSenderIdentity(t *testing.T) {
	theirs, ours, sender := time.Unix(1e6, 0), time.Unix(2e9, 0), certs.ID{1}
	r := Report{At: theirs, Copies: []Copy{{
		ID: ReplicaID{Holder: certs.ID{2}}, AsOf: theirs.Add(-time.Hour), ObservedAt: theirs.Add(time.Hour),
	}}}
	r.attribute(sender, ours)
	c := r.Copies[0]
	if c.ID.Holder != sender || !c.AsOf.Equal(ours.Add(-time.Hour)) || !c.ObservedAt.Equal(ours) || !c.VerifiedAt.IsZero() {
		t.Errorf("got %+v", c)
	}
}

func TestCarryOver(t *testing.T) {
	disk := btrfs.UUID{1}
	earlier := Report{Copies: []Copy{{ID: ReplicaID{Pool: disk}, PoolName: "usb"}}}
	for pool, want := range map[Pool]bool{
		{UUID: disk, Name: "usb"}:                 true,
		{Name: "usb"}:                             true,
		{UUID: disk, Name: "usb", Complete: true}: false,
		{UUID: btrfs.UUID{2}, Name: "usb"}:        false,
	} {
		r := Report{Pools: []Pool{pool}}
		r.carryOver(earlier, func(Route) bool { return false })
		if got := len(r.Copies) == 1; got != want || (got && !r.Copies[0].Offline) {
			t.Errorf("with pool %+v the copies are %+v", pool, r.Copies)
		}
	}
}

func TestDecode_RefusesOversizeReports(t *testing.T) {
	for name, text := range map[string]string{
		"entries": `{"copies":[` + strings.Repeat("{},", maxEntries) + "{}]}",
		"bytes":   strings.Repeat(" ", maxReportBytes+1),
	} {
		//nolint:staticcheck // reports are compressed with S2
		if _, err := decode(s2.Encode(nil, []byte(text))); !errors.Is(err, errTooLarge) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLongReport_SurvivesPagingAndStorage(t *testing.T) {
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close() //nolint:errcheck // in memory
	var want Report
	for range 5000 {
		want.Tasks = append(want.Tasks, Task{Name: rand.Text(), Role: shares.Live, Share: ShareID{Appliance: certs.ID{1}}})
	}
	svc, peer := New(Deps{Store: store}), certs.ID{1}
	svc.reports[peer] = want
	if err := svc.Save(); err != nil {
		t.Fatal(err)
	}
	svc = New(svc.Deps)
	svc.Load()
	data, err := encode(svc.ReportOf(peer))
	if err != nil {
		t.Fatal(err)
	}

	svc.outgoing[peer] = []encodedReport{{token: 1, data: data}}
	pages := 0
	got, err := readPages(wire.InventoryRequest{}, func(q wire.Query) (wire.Answer, error) {
		if pages++; pages == 1 { // select the prepared report instead of a scan
			q.Body, _ = wire.BodyOf(wire.InventoryRequest{Token: 1})
		}
		return svc.Answer(t.Context(), peer, q.Body)
	})
	if err != nil || pages < 3 || !reflect.DeepEqual(got.report, want) || len(svc.outgoing[peer]) != 0 {
		t.Errorf("got %d tasks in %d pages, %v", len(got.report.Tasks), pages, err)
	}
}

func TestDecode_ReplicaWithoutReadableSource(t *testing.T) {
	data, err := encode(Report{Copies: []Copy{{State: Damaged}}})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := decode(data); err != nil || len(got.Copies) != 1 {
		t.Errorf("got %+v, %v", got, err)
	}
}

package discover

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/hashicorp/mdns"

	"btrmesh/certs"
)

// entryOf returns the entry that the mdns library would deliver for p.
func entryOf(p Presence, addrs ...string) *mdns.ServiceEntry {
	return &mdns.ServiceEntry{Name: instanceOf(p), Port: p.Port, InfoFields: p.fields(addrsOf(addrs...))}
}

// newSearch returns a search by the appliance with ID 7 on 192.168.1.0/24.
func newSearch() *search {
	return &search{self: certs.ID{7}, local: []link{linkWith("192.168.1.10/24")}, found: map[Found]bool{}}
}

func TestSearch_SortsAndFilters(t *testing.T) {
	s := newSearch()
	nasA := Presence{ID: certs.ID{5}, Name: "nas-a", Port: 7946}
	s.add(entryOf(nasB, "10.0.0.11", "192.168.1.11"))
	s.add(entryOf(Presence{ID: certs.ID{7}, Name: "nas-me", Port: 7945}, "192.168.1.10"))
	s.add(&mdns.ServiceEntry{Name: "printer._ipp._tcp.local.", Port: 631, InfoFields: []string{"txtvers=1"}})
	s.add(entryOf(nasA, "192.168.1.12"))
	s.add(entryOf(nasB, "192.168.1.11"))
	var got []string
	for _, f := range s.all() {
		got = append(got, f.Name+" "+f.Addr.String())
	}
	want := []string{"nas-a 192.168.1.12:7946", "nas-b 192.168.1.11:7945"}
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Error(diff)
	}
}

func TestSearch_LimitsResults(t *testing.T) {
	s := newSearch()
	for i := range 2 * maxEntries {
		s.add(entryOf(Presence{ID: certs.ID{1, byte(i), byte(i >> 8)}, Name: fmt.Sprintf("nas-%d", i), Port: 7945},
			"192.168.1.11"))
	}
	if got := len(s.all()); got != maxEntries {
		t.Errorf("found %d appliances, want %d", got, maxEntries)
	}
}

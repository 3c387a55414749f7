package gossip

import (
	"testing"

	"btrmesh/certs"
)

func TestIDOf_RequiresCanonicalSpelling(t *testing.T) {
	id := testID(1)
	if got, ok := idOf(id.String()); !ok || got != id {
		t.Errorf("%v, %v", got, ok)
	}
	for _, text := range []string{"", "x", id.String()[1:], id.Short(), "o" + id.String()[1:]} {
		if _, ok := idOf(text); ok {
			t.Errorf("%q was accepted as an ID", text)
		}
	}
}

func TestNames_RemembersOnlyValidNamesAndStaysBounded(t *testing.T) {
	var table names
	for i := range maxNames + 1 {
		id := certs.ID{byte(i), byte(i >> 8)}
		for range 2 {
			if got, ok := table.idOf(id.String()); !ok || got != id {
				t.Fatalf("idOf(%s) = %v, %v", id, got, ok)
			}
			if _, ok := table.idOf(id.Short()); ok {
				t.Fatalf("%q was accepted as an ID", id.Short())
			}
		}
	}
	if len(table.ids) > maxNames {
		t.Errorf("the table has %d names", len(table.ids))
	}
}

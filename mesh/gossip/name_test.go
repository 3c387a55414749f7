package gossip

import "testing"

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

package stream

import (
	"bytes"
	"errors"
	"testing"

	"btrmesh/stream/wire"
)

// Appliances are upgraded one at a time, so adjacent releases must work together.
func TestProtocol_AdjacentVersionsInteroperate(t *testing.T) {
	now := wire.Protocol()
	for name, c := range map[string]struct {
		newer wire.Range
		works bool
	}{
		"the next release": {wire.Range{Min: now.Max, Max: now.Max + 1}, true},
		"the one after it": {wire.Range{Min: now.Max + 1, Max: now.Max + 2}, false},
	} {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				f.nodes[0].protocol = c.newer
				for _, way := range [][2]*node{{f.nodes[0], f.nodes[1]}, {f.nodes[1], f.nodes[0]}} {
					var got bytes.Buffer
					way[1].receiveInto(&got)
					data := randomBytes(5 << 20)
					_, err := way[0].sendAll(t.Context(), way[1], data, wire.Begin{})
					if works := err == nil && bytes.Equal(got.Bytes(), data); works != c.works {
						t.Errorf("%v", err)
					}
					if no, ok := errors.AsType[*wire.ProtocolError](err); !c.works && (!ok || no.Theirs == no.Ours) {
						t.Errorf("refused with %v", err)
					}
				}
			})
		})
	}
}

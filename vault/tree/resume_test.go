package tree

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"btrmesh/btrfs/sendstream"
)

func TestWriteStream_ContinuesAfterEveryCommand(t *testing.T) {
	m := newMemory()
	base := sketch(t, m, 1, "gone/a:2:a changed:4:old same:8:s")
	tree := sketch(t, m, 2, "d/large:5:w,"+strings.Repeat("x", 2*maxWrite+1)+",y,z kind/b:6:b changed:7:new same:8:s")
	header := sendstream.NewEncoder(streamVersion).Bytes()
	for _, head := range []StreamHead{nthHead(2), nthHead(2).from(base, nthHead(1).Snapshot)} {
		var whole bytes.Buffer
		m.dataLoads = 0
		must(t, tree.WriteStream(t.Context(), &whole, head))
		missingBlobs := m.dataLoads
		commands := sendstream.NewReader(bytes.NewReader(whole.Bytes()), sendstream.Limits{})
		applied := sendstream.TrackFrom(sendstream.Position{})
		for c := (sendstream.Command{}); c.Type != sendstream.CmdEnd; {
			must(t, commands.Next(&c))
			applied.Add(&c)
			if endsBlob := c.Type == sendstream.CmdWrite && len(c.Data) < maxWrite; endsBlob {
				missingBlobs--
			}
			head.From, _ = applied.Position()
			var rest bytes.Buffer
			m.dataLoads = 0
			must(t, tree.WriteStream(t.Context(), &rest, head))
			if !bytes.Equal(bytes.TrimPrefix(rest.Bytes(), header), whole.Bytes()[head.From.Bytes:]) || m.dataLoads != missingBlobs {
				t.Errorf("after %v %q: wrote %d bytes from %d blobs, want the rest from %d", c.Type, c.Path, rest.Len(), m.dataLoads, missingBlobs)
			}
		}
		var other bytes.Buffer
		if err := base.WriteStream(t.Context(), &other, head); !errors.Is(err, sendstream.ErrDiverged) || other.Len() > 0 {
			t.Errorf("another tree wrote %d bytes: %v", other.Len(), err)
		}
	}
}

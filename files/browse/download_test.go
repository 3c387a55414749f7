package browse

import (
	"net/http/httptest"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
)

func TestDownload_HasASCIIName(t *testing.T) {
	f := newFixture(t, `touch plain café "$(printf 'x\377')"`)
	for name, want := range map[string]string{
		"plain": `attachment; filename=plain`, `x\xff`: `attachment; filename=x_`,
		"café": `attachment; filename=caf_; filename*=utf-8''caf%C3%A9`,
	} {
		got := httptest.NewRecorder()
		err := control.ServeDownload(t.Context(), got, fileapi.DownloadFile{Path: "photos/" + name}, f.Download)
		if header := got.Header().Get("Content-Disposition"); err != nil || header != want {
			t.Errorf("%s is sent as %q, %v", name, header, err)
		}
	}
}

// setProvenance changes the provenance of the snapshot with an index.
func (f *fixture) setProvenance(index int, p model.Provenance) {
	f.t.Helper()
	p.Version = 1
	encoded, err := p.Encode()
	if err != nil {
		f.t.Fatal(err)
	}
	f.local.snapshots[index].Provenance = encoded
}

func TestDownload_WarnsOfEmptyPart(t *testing.T) {
	for _, excluded := range []bool{true, false} {
		f := newFixture(t, "touch file")
		f.setProvenance(0, model.Provenance{ListsParts: true, Parts: []model.Part{{Path: "vm", Share: btrfs.UUID{9}, Excluded: excluded}}})
		got := httptest.NewRecorder()
		err := control.ServeDownload(t.Context(), got, fileapi.DownloadFile{Path: "photos", AllowMissing: !excluded}, f.Download)
		if err != nil || got.Header().Get("Btrmesh-Warning") != leftEmpty("vm") || strings.Count(got.Body.String(), leftEmpty("vm")) != 1 {
			t.Errorf("excluded %v: the download has the headers %v or no single note, %v", excluded, got.Header(), err)
		}
	}
}

package browse

import (
	"net/http"
	"net/http/httptest"
	"os"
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
		err := control.ServeDownload(got, get(t), fileapi.DownloadFile{Path: "photos/" + name}, f.Download)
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
		err := control.ServeDownload(got, get(t), fileapi.DownloadFile{Path: "photos", AllowMissing: !excluded}, f.Download)
		if err != nil || got.Header().Get("Btrmesh-Warning") != leftEmpty("vm") || strings.Count(got.Body.String(), leftEmpty("vm")) != 1 {
			t.Errorf("excluded %v: the download has the headers %v or no single note, %v", excluded, got.Header(), err)
		}
	}
}

func get(t *testing.T) *http.Request {
	t.Helper()
	return httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
}

func TestDownload_Resumes(t *testing.T) {
	f := newFixture(t, "seq 400000 >file; truncate -s 4M file")
	whole, err := os.ReadFile(f.dirs[btrfs.UUID{1}] + "/file")
	if err != nil {
		t.Fatal(err)
	}
	download := func(byteRange, version string) *httptest.ResponseRecorder {
		got, r := httptest.NewRecorder(), get(t)
		r.Header.Set("Range", byteRange)
		r.Header.Set("If-Range", version)
		if err := control.ServeDownload(got, r, fileapi.DownloadFile{Path: "photos/file"}, f.Download); err != nil {
			t.Fatal(err)
		}
		return got
	}
	tag := download("", "").Header().Get("ETag")
	for _, c := range []struct {
		byteRange, version string
		status, from       int
	}{
		{"bytes=1500001-", "", http.StatusPartialContent, 1500001},
		{"bytes=4000000-", tag, http.StatusPartialContent, 4000000}, // in the hole
		{"bytes=4194304-", "", http.StatusRequestedRangeNotSatisfiable, 4194304},
		{"bytes=7-", `"other"`, http.StatusOK, 0},
		{"bytes=7-9", "", http.StatusOK, 0},
	} {
		got := download(c.byteRange, c.version)
		if got.Code != c.status || got.Body.String() != string(whole[c.from:]) {
			t.Errorf("%+v: status %d with %d bytes", c, got.Code, got.Body.Len())
		}
	}
}

package receive

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func openRelease(t *testing.T, release string) *os.File {
	t.Helper()
	dir, err := os.Open(filepath.Join("testdata/releases", release))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	return dir
}

func readReleased(t *testing.T, dir *os.File, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir.Name(), name))
	if err != nil {
		t.Fatal(err)
	}
	return bytes.TrimSpace(text)
}

// compareJSONFields checks that decoded has every field of the JSON object in file.
func compareJSONFields[T Sidecar | Promotion](t *testing.T, file []byte, decoded T) {
	t.Helper()
	fields := func(text []byte) (object map[string]json.RawMessage) {
		if err := json.Unmarshal(text, &object); err != nil {
			t.Fatal(err)
		}
		return object
	}
	encoded, err := json.Marshal(decoded)
	if err != nil {
		t.Fatal(err)
	}
	got := fields(encoded)
	for name, want := range fields(file) {
		if !bytes.Equal(got[name], want) {
			t.Errorf("%s = %s, want %s", name, got[name], want)
		}
	}
}

func TestReleased_SidecarAndCheckpoint(t *testing.T) {
	for _, release := range []string{"999400e", "07e4518", "eca60df", "829dfe29", "09c29e16", "6018cfc7", "e39943f6"} {
		t.Run(release, func(t *testing.T) {
			dir := openRelease(t, release)
			sidecar, err := readSidecar(dir)
			if err != nil {
				t.Fatal(err)
			}
			compareJSONFields(t, readReleased(t, dir, "snapshot.json"), sidecar)

			// The sidecar describes the run that resumed from this checkpoint.
			staging, name, _ := strings.Cut(string(readReleased(t, dir, "checkpoint.txt")), "/")
			if got := stagingName(sidecar.Source, sidecar.Share, sidecar.Snapshot); got != staging {
				t.Errorf("staging directory = %s, want %s", got, staging)
			}
			got, ok := parseCheckpoint(name)
			sameStream := got.CTransID == sidecar.CTransID && got.Parent == sidecar.Parent
			samePosition := got.At.Meta == 3 && got.At.Bytes == sidecar.ResumedBytes
			if !ok || !sameStream || !samePosition {
				t.Errorf("parseCheckpoint(%s) = %+v, %t", name, got, ok)
			}
		})
	}
}

func TestReleased_Promotion(t *testing.T) {
	for _, release := range []string{"07e4518", "eca60df", "829dfe29", "09c29e16", "6018cfc7", "e39943f6"} {
		t.Run(release, func(t *testing.T) {
			dir := openRelease(t, release)
			var promotion Promotion
			if err := readJSON(dir, markName, &promotion); err != nil {
				t.Fatal(err)
			}
			compareJSONFields(t, readReleased(t, dir, "promoted.json"), promotion)
		})
	}
}

func TestReleased_Sources(t *testing.T) {
	for release, successor := range map[string]string{
		"eca60df":  "W6C93E3CYTM6KJ9D3EJRVT9AWSZGD4DKSJ1E1PKSA6EZ3Z8PP1EGRA",
		"829dfe29": "2W1GZTBAGAWYV7J4HG39JQ1RPHWD9GQ97RMAWREJC58TCD99P4F0XT",
		"09c29e16": "QK6BZDHE8ZZF34J85TVNJ5AVC6TMKFHDTPFGT6Q3FTR4HDR24SY0NN",
		"6018cfc7": "JFYH07QQEKAF8190ZTKWH1093QM0ZT23Z57JHA9GP7A9FEZ7SNSGK4",
		"e39943f6": "CF0H5H5R63NH3AB5QRG9JRZ4BRP6FJB8V156XJ3WM8A4M50RCXTGPH",
	} {
		dir := openRelease(t, release)
		sidecar, err := readSidecar(dir)
		if err != nil {
			t.Fatal(err)
		}
		sources, err := readSources(dir)
		if err != nil {
			t.Fatal(err)
		}
		if got := currentSource(sources, sidecar.Source); got != successor {
			t.Errorf("%s: the replica belongs to %s, want %s", release, got, successor)
		}
	}
}

func TestReleased_PinsFileHasOnlyCopies(t *testing.T) {
	pins, err := ParsePinsFile("tank", readReleased(t, openRelease(t, "e39943f6"), PinsFile))
	if err != nil || len(pins) > 0 {
		t.Errorf("got %v, %v", pins, err)
	}
}

package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// zoneFile replaces a tzfile(5), as on a running system, with the zone that the TZ-style rule describes.
func zoneFile(t *testing.T, path, rule string) {
	t.Helper()
	var b bytes.Buffer
	for range 2 { // the version 1 block, then the newer block
		b.WriteString("TZif2" + strings.Repeat("\x00", 15))
		for _, count := range []uint32{0, 0, 0, 0, 1, 4} { // one time type with a four-byte name
			_ = binary.Write(&b, binary.BigEndian, count)
		}
		b.WriteString("\x00\x00\x00\x00\x00\x00LMT\x00")
	}
	fmt.Fprintf(&b, "\n%s\n", rule)
	if err := os.WriteFile(path+".new", b.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

func TestLocalZone_FollowsChanges(t *testing.T) {
	t.Setenv("TZ", "") // restores the variable after the test
	if err := os.Unsetenv("TZ"); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "localtime")
	if localZone(path) != time.Local {
		t.Error("a file that is not there changes the zone")
	}
	at := func(month time.Month) string {
		return time.Date(2026, month, 1, 12, 0, 0, 0, time.UTC).In(localZone(path)).Format("15:04")
	}
	zoneFile(t, path, "NZST-12")
	if got := at(1); got != "00:00" {
		t.Errorf("it is %s in New Zealand", got)
	}
	zoneFile(t, path, "CET-1CEST,M3.5.0,M10.5.0/3")
	if got := at(1) + " " + at(7); got != "13:00 14:00" {
		t.Errorf("it is %s in Berlin", got)
	}
	t.Setenv("TZ", "Europe/Berln")
	_, _, errs := check(t, "--name", "a")
	wantPart(t, "a zone that is not known", errs, "tz=Europe/Berln")
}

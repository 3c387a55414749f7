package wire

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
)

var update = flag.Bool("update", false, "write the golden files anew")

func day() time.Time { return time.Date(2026, 11, 23, 9, 41, 0, 123456789, time.UTC) }

// samples holds one full message of each type, by the name of its golden file.
func samples() map[string]Message {
	uuid := btrfs.UUID{0x10, 0x20, 0x30, 15: 0xff}
	return map[string]Message{
		"hello": Hello{Protocol: Range{1, 1}, Name: "nas-a", Version: "1.0", Instance: Bytes16{3}, Digest: bytes32{5}},
		"offer": Offer{
			Task: "photos-nas-b", Run: 42, Every: 300, Keep: "last 7", Share: "photos", ShareUUID: uuid,
			Pool: "tank", Token: Bytes16{1, 15: 2}, Full: true, Open: []uint64{40, 41}, Known: []btrfs.UUID{{9}},
		},
		"morepins": MorePins{},
		"pins":     Pins{Pool: uuid, List: []Pin{{Snapshot: btrfs.UUID{7}, Note: "tax", Seconds: 60}}, Complete: true, More: true},
		"have": Have{
			Snapshots: []Held{{UUID: uuid, CTransID: 98, Taken: day(), Run: 41, Received: day(), Bytes: 1 << 40}},
			FreeBytes: 1 << 41, ReserveBytes: 1 << 31, StreamVersion: 2, ReplicaPath: "/mnt2/tank/.btrmesh/replicas/nas-a/photos",
			Ended:   []Ended{{Run: 40, Outcome: EndedFailed, DataBytes: 1 << 20}},
			Partial: []Partial{{Snapshot: btrfs.UUID{7}, CTransID: 99, Parent: uuid, At: "17-4096"}},
			Own:     []btrfs.UUID{{8}},
		},
		"begin": Begin{
			Parent: uuid, EstimateBytes: 1 << 33, StreamVersion: 2, Compressed: true, From: "17-4096",
			Snapshot: btrfs.UUID{7}, CTransID: 99, Taken: day(), Unchanged: true,
		},
		"progress":    Progress{Applied: 123456, Chunks: 7, Starved: true, Bytes: 1 << 20},
		"end":         End{Bytes: 1 << 33, Chunks: 8192},
		"committed":   Committed{Snapshot: uuid, Received: day(), Bytes: 1 << 33, Unchanged: true},
		"refused":     Refusal{Code: NoSpace, Text: "40 GiB free", Args: map[string]string{"reserve": "5%"}},
		"abort":       Abort{Code: Cancelled, Text: "by the operator"},
		"query":       Query{Kind: QueryInfo, Body: []byte{0xa0}},
		"answer":      Answer{Body: []byte{0xa0}},
		"digestquery": DigestQuery{Share: "photos", Snapshot: uuid, Dir: []byte("."), From: []byte("a"), Most: 100},
		"digests":     Digests{All: []Digest{{Name: []byte("dir\xff"), Sums: []uint64{1, 1 << 63}, Damaged: true}}},
		"join": Join{
			Protocol: Range{1, 1}, InviteID: bytes5{1, 2, 3, 4, 5}, Proof: bytes32{9},
			Hello: JoinHello{Name: "nas-b", Version: "1.0"},
		},
		"joined": JoinAnswer{
			Name: "nas-a", Version: "1.0", Proof: bytes32{8},
			Time: day(), Granted: []string{"tank"},
			Admission: []byte{0xa1, 1, 2},
		},
		"stored":    Stored{Consent: bytes.Repeat([]byte{6}, 64)},
		"confirmed": Confirmed{},
		"records":   RecordPage{Records: [][]byte{{0xa0}, {0xa1, 1, 2}}, More: true},
	}
}

// parseAny decodes f into the message its type names.
func parseAny(f Frame) (Message, error) {
	switch f.Kind {
	case typeHello:
		return Parse[Hello](f)
	case typeOffer:
		return Parse[Offer](f)
	case TypePins:
		return Parse[Pins](f)
	case TypeMorePins:
		return Parse[MorePins](f)
	case TypeHave:
		return Parse[Have](f)
	case TypeBegin:
		return Parse[Begin](f)
	case TypeProgress:
		return Parse[Progress](f)
	case TypeEnd:
		return Parse[End](f)
	case TypeCommitted:
		return Parse[Committed](f)
	case TypeRefused:
		return Parse[Refusal](f)
	case TypeAbort:
		return Parse[Abort](f)
	case typeQuery:
		return Parse[Query](f)
	case typeAnswer:
		return Parse[Answer](f)
	case typeDigestOf:
		return Parse[DigestQuery](f)
	case typeDigests:
		return Parse[Digests](f)
	case typeJoin:
		return Parse[Join](f)
	case typeJoined:
		return Parse[JoinAnswer](f)
	case typeStored:
		return Parse[Stored](f)
	case typeConfirmed:
		return Parse[Confirmed](f)
	case typeRecords:
		return Parse[RecordPage](f)
	default:
		return nil, ErrBadStream
	}
}

func TestMessage_Golden(t *testing.T) {
	for name, m := range samples() {
		t.Run(name, func(t *testing.T) {
			b, err := AppendFrame(nil, m)
			if err != nil {
				t.Fatal(err)
			}
			golden(t, name, b)
			f, err := ReadFrame(bytes.NewReader(b))
			if err != nil {
				t.Fatal(err)
			}
			got, err := parseAny(f)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(m, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// golden compares b with testdata/name.hex.
func golden(t *testing.T, name string, b []byte) {
	t.Helper()
	path := filepath.Join("testdata", strconv.Itoa(int(Protocol().Max)), name+".hex")
	if *update {
		if err := os.WriteFile(path, []byte(hex.Dump(b)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), hex.Dump(b)); diff != "" {
		t.Error(diff)
	}
}

// Messages of every supported protocol version must decode.
func TestParse_SupportedVersions(t *testing.T) {
	for v := Protocol().Min; v <= Protocol().Max; v++ {
		files, err := filepath.Glob(filepath.Join("testdata", strconv.Itoa(int(v)), "*.hex"))
		if err != nil || len(files) == 0 {
			t.Errorf("no samples of version %d, %v", v, err)
		}
		for _, path := range files {
			if name := filepath.Base(path); name == "lane.hex" {
				continue
			}
			f, err := ReadFrame(bytes.NewReader(undump(t, path)))
			if err == nil {
				_, err = parseAny(f)
			}
			if err != nil {
				t.Errorf("%s: %v", path, err)
			}
		}
	}
}

// undump parses the output of hex.Dump.
func undump(t *testing.T, path string) (all []byte) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		digits, _, _ := strings.Cut(line[8:], "|")
		b, err := hex.DecodeString(strings.ReplaceAll(strings.TrimSpace(digits), " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b...)
	}
	return all
}

func TestLaneHeader_Golden(t *testing.T) {
	golden(t, "lane", LaneHeader(Bytes16{1, 15: 2}))
}

func TestDecode_IgnoresUnknownFields(t *testing.T) {
	body, err := encode(map[int]any{1: 5, 2: 6, 99: "from the future"})
	if err != nil {
		t.Fatal(err)
	}
	p, err := Parse[Progress](Frame{TypeProgress, body})
	if err != nil || p.Applied != 5 || p.Chunks != 6 {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestFrame_FitsLargestMessages(t *testing.T) {
	wide := time.Date(9999, 12, 31, 23, 59, 59, 999999999, time.UTC)
	have := Have{FreeBytes: 1 << 63, ReserveBytes: 1 << 63, StreamVersion: 1 << 31, ReplicaPath: strings.Repeat("x", maxPath)}
	for range MaxPartial {
		have.Partial = append(have.Partial, Partial{
			Snapshot: btrfs.UUID{1}, CTransID: 1 << 63, Parent: btrfs.UUID{1},
			At: strings.Repeat("x", maxPosition),
		})
	}
	for range MaxOpen {
		have.Ended = append(have.Ended, Ended{Run: 1 << 63, Outcome: EndedOK, DataBytes: 1 << 62})
	}
	for range MaxOwn {
		have.Own = append(have.Own, btrfs.UUID{1})
	}
	for range MaxHeld {
		have.Snapshots = append(have.Snapshots, Held{
			UUID: btrfs.UUID{1}, CTransID: 1 << 63, Taken: wide, Run: 1 << 63, Received: wide, Bytes: 1 << 62,
		})
	}
	pages := slices.Collect(RecordPages(slices.Repeat([][]byte{make([]byte, MaxRecord)}, 2*maxPageRecords)))
	small := slices.Collect(RecordPages(slices.Repeat([][]byte{make([]byte, 120)}, 2*maxPageRecords)))
	for name, m := range map[string]Message{
		"records": pages[0], "small records": small[0],
		"have": have, "query": Query{Body: make([]byte, maxBody)}, "answer": Answer{Body: make([]byte, maxBody)},
	} {
		b, err := AppendFrame(nil, m)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if f, err := ReadFrame(bytes.NewReader(b)); err != nil || len(f.body) == 0 {
			t.Errorf("%s of %d bytes: %v", name, len(b), err)
		} else if _, err := parseAny(f); err != nil {
			t.Errorf("%s of %d bytes: %v", name, len(b), err)
		}
	}
}

func TestParse_RejectsMalformedFrames(t *testing.T) {
	must := func(v any) []byte {
		b, err := encode(v)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	held := make([]Held, MaxHeld+1)
	for name, f := range map[string]Frame{
		"not cbor":          {typeOffer, []byte("hello")},
		"trailing bytes":    {TypeProgress, append(must(Progress{}), 0)},
		"duplicate key":     {TypeProgress, []byte{0xa2, 0x01, 0x05, 0x01, 0x06}},
		"indefinite map":    {TypeProgress, []byte{0xbf, 0x01, 0x05, 0xff}},
		"tag":               {TypeProgress, []byte{0xa1, 0x01, 0xc1, 0x05}},
		"short token":       {typeOffer, must(map[int]any{1: "t", 5: "s", 16: []byte{1, 2}})},
		"long uuid":         {TypeBegin, must(map[int]any{1: make([]byte, 17), 5: 1})},
		"time after 9999":   {TypeBegin, must(map[int]int64{10: 1 << 40})},
		"time before 0":     {TypeHave, must(map[int][]map[int]int64{1: {{3: -1 << 40}}})},
		"negative bytes":    {TypeEnd, must(map[int]any{1: -1})},
		"negative progress": {TypeProgress, must(map[int]any{1: -1})},
		"too many held":     {TypeHave, must(Have{Snapshots: held})},
		"long share":        {typeOffer, must(Offer{Task: "t", Share: strings.Repeat("s", maxName+1)})},
		"no share":          {typeOffer, must(Offer{Task: "t"})},
		"endless records":   {typeRecords, must(RecordPage{More: true})},
		"empty record":      {typeRecords, must(RecordPage{Records: [][]byte{{}}})},
		"long record":       {typeRecords, must(RecordPage{Records: [][]byte{make([]byte, MaxRecord+1)}})},
		"too many records":  {typeRecords, must(RecordPage{Records: slices.Repeat([][]byte{{1}}, maxPageRecords+1)})},
		"short consent":     {typeStored, must(Stored{Consent: make([]byte, 63)})},
		"long admission":    {typeJoined, must(JoinAnswer{Admission: make([]byte, MaxRecord+1)})},
		"refusal of zero":   {TypeRefused, must(Refusal{})},
		"huge array":        {TypeHave, []byte{0xa1, 0x01, 0x9b, 0, 0, 0, 1, 0, 0, 0, 0}},
		"deep":              {TypeHave, append([]byte{0xa1, 0x01}, bytes.Repeat([]byte{0x81}, 1000)...)},
		"not utf-8":         {TypeRefused, []byte{0xa2, 0x01, 0x62, 'i', 'o', 0x02, 0x62, 0xff, 0xfe}},
	} {
		if m, err := parseAny(f); !errors.Is(err, ErrBadStream) {
			t.Errorf("%s: %+v, %v", name, m, err)
		}
	}
}

func TestReadFrame_ChecksLength(t *testing.T) {
	for _, head := range [][]byte{{0, 0, 0, 0, 1}, {0, 1, 0, 1, 1}, {0xff, 0xff, 0xff, 0xff, 1}} {
		if _, err := ReadFrame(bytes.NewReader(head)); !errors.Is(err, ErrBadStream) {
			t.Errorf("%x: %v", head, err)
		}
	}
	if _, err := ReadFrame(bytes.NewReader([]byte{0, 0, 0, 9, 1, 2})); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("cut frame: %v", err)
	}
	if _, err := ReadFrame(bytes.NewReader(nil)); !errors.Is(err, io.EOF) {
		t.Errorf("no frame: %v", err)
	}
}

func TestRefusal_Bounded(t *testing.T) {
	args := map[string]string{}
	for i := range 2 * maxArgs {
		args[strconv.Itoa(i)] = strings.Repeat("ä", maxArg)
	}
	r := Refusal{Code: IO, Text: strings.Repeat("ä", MaxText) + "\xff", Args: args}.Bounded()
	if err := r.Check(); err != nil || len(r.Args) != maxArgs || !strings.HasPrefix(r.Text, "ää") {
		t.Errorf("%d arguments, %v", len(r.Args), err)
	}
	for name, value := range r.Args {
		if len(value) != maxArg {
			t.Errorf("argument %s has %d bytes", name, len(value))
		}
	}
	if r := RefusalOf(errors.New("bad\xffbyte")); r.Code != Internal || !strings.HasPrefix(r.Text, "bad") {
		t.Errorf("%+v", r)
	}
}

func TestInfo_RoundTrip(t *testing.T) {
	want := Info{
		Name: "nas-b", Version: "1.0", Protocol: Range{1, 1}, Time: day(), ServiceOn: true,
		Pools: []PoolInfo{{
			Name: "tank", UUID: btrfs.UUID{4}, Size: 1 << 42, Free: 1 << 41, Profile: "raid1",
			Grant: GrantInfo{Granted: true, Quota: 2 << 40, Used: 1 << 30, Shares: []string{"photos"}},
		}},
	}
	body, err := BodyOf(want)
	if err != nil {
		t.Fatal(err)
	}
	got, err := ParseBody[Info](body)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if _, err := ParseBody[Info]([]byte("x")); !errors.Is(err, ErrBadStream) {
		t.Errorf("got %v", err)
	}
}

func FuzzFrame(f *testing.F) {
	for _, m := range samples() {
		b, err := AppendFrame(nil, m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := ReadFrame(bytes.NewReader(b))
		if err != nil {
			return
		}
		m, err := parseAny(got)
		if err != nil {
			return
		}
		again, err := AppendFrame(nil, m)
		if err != nil {
			t.Fatalf("%+v does not encode: %v", m, err)
		}
		next, err := ReadFrame(bytes.NewReader(again))
		if err != nil {
			t.Fatal(err)
		}
		same, err := parseAny(next)
		if err != nil {
			t.Fatalf("%+v does not parse again: %v", m, err)
		}
		if diff := cmp.Diff(m, same); diff != "" {
			t.Error(diff)
		}
	})
}

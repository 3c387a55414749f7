package state

import (
	"encoding/hex"
	"hash/crc32"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"btrmesh/certs"
)

var (
	quiet   = slog.New(slog.DiscardHandler)
	noon    = time.Date(2026, 11, 23, 12, 0, 0, 123456789, time.UTC)
	written []string
)

func fixture(name string) string { return filepath.Join(os.Getenv("FIXTURE"), name) }

func require(err error) {
	if err != nil {
		panic(err)
	}
}

// filled returns a T in which every field has a nonzero value derived from its name.
func filled[T any]() (v T) {
	fill(reflect.ValueOf(&v).Elem(), reflect.TypeFor[T]().Name())
	return v
}

func fill(v reflect.Value, name string) {
	n := crc32.ChecksumIEEE([]byte(name))
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(noon.Add(time.Duration(n))))
	case strings.HasSuffix(name, ".PackedIgnore"): // only the encoder sets it
	case kind == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), name+"."+v.Type().Field(i).Name)
		}
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), name)
	case kind == reflect.Array:
		fill(v.Index(0), name)
	case kind == reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"why": name}))
	case kind == reflect.String:
		v.SetString(name)
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(n))
	default:
		v.SetUint(uint64(n | 1))
	}
}

// noted adds v to fields.txt and returns it.
func noted[T any](label string, v T) T {
	written = append(written, fieldLines(label, reflect.ValueOf(v))...)
	require(os.WriteFile(fixture("fields.txt"), []byte(strings.Join(written, "\n")+"\n"), 0o644))
	return v
}

// revocation returns the signed revocation from the release's golden records, and its subject.
func revocation() (Record, certs.ID) {
	text, err := os.ReadFile("../certs/testdata/records.hex")
	require(err)
	words := strings.Fields(string(text))
	raw, err := hex.DecodeString(words[len(words)-1])
	require(err)
	record, err := certs.ParseRecord(raw)
	require(err)
	body, _ := record.Revoke()
	return Record{Hash: record.Hash(), Raw: raw}, body.Subject
}

// putCommon stores the kinds that need no release-specific values.
func putCommon(tx *Tx) {
	record, _ := revocation()
	require(tx.PutRecord(noted("Record", record)))
	require(tx.PutAppliance(noted("Appliance", filled[Appliance]())))
	require(tx.PutPeer(noted("Peer", filled[Peer]())))
	require(tx.PutGrant(noted("Grant", filled[Grant]())))
	require(tx.PutTask(noted("Task", filled[Task]())))
	require(tx.PutReplica(noted("Replica", filled[Replica]())))
	invite := filled[Invite]()
	invite.Number = 1
	require(tx.PutInvite(noted("Invite", invite)))
	run := filled[Run]()
	run.Side, run.State, run.Kind = Send, Failed, Incremental
	require(tx.PutRun(noted("Run", run)))
}

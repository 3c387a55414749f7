package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"btrmesh/cmd/btrmesh/internal/conf"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/api/metrics"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// surfaceFile lists everything that scripts and configuration files may depend on, in any release.
// Lines are never removed or changed.
const surfaceFile = "testdata/surface.txt"

// TestSurface_OnlyGrows fails if a recorded line is no longer true, or if something new is not recorded.
// The -update flag records additions and never removes a line.
//
//test:full
func TestSurface_OnlyGrows(t *testing.T) {
	content, err := os.ReadFile(surfaceFile)
	if err != nil {
		t.Fatal(err)
	}
	current, recorded := currentSurface(t), surface{}
	for line := range strings.SplitSeq(strings.TrimSpace(string(content)), "\n") {
		recorded.add(line)
		if !current.provides(line) {
			t.Errorf("removed or changed: %s", line)
		}
	}
	if *update && !t.Failed() {
		maps.Copy(recorded, current)
		text := strings.Join(slices.Sorted(maps.Keys(recorded)), "\n") + "\n"
		if err := os.WriteFile(surfaceFile, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	maps.DeleteFunc(current, func(line string, _ bool) bool { return recorded[line] })
	if len(current) > 0 {
		t.Errorf("not recorded; run go test ./cmd/btrmesh -run TestSurface -update\n%s",
			strings.Join(slices.Sorted(maps.Keys(current)), "\n"))
	}
}

func currentSurface(t *testing.T) surface {
	t.Helper()
	s := surface{}
	s.addCommands("", rootTopic().Subcommands)
	s.add("env", poolsVariable)
	for _, key := range conf.Keys() {
		s.add("config", key)
	}
	for code, exit := range debugExits {
		s.add("error", string(code), "exit", strconv.Itoa(exit))
	}
	s.addAPI(t)
	s.addOutput(t, "init", initResult{})
	s.addOutput(t, "state.backup", backupResult{})
	s.addOutput(t, "state.restore", restoreResult{})
	s.addOutput(t, "debug.send", sendResult{})
	s.addOutput(t, "debug.receive", receiveResult{})
	s.addOutput(t, "webhook", alert.Message{
		Subject: "task", Level: control.Critical, Hints: []string{"hint"},
		Shares: []string{"photos"}, Urgent: true,
	})
	s.addMetrics(t)
	return s
}

// addOutput adds the fields of a flat JSON object that does not come from a route.
func (s surface) addOutput(t *testing.T, kind string, sample any) {
	t.Helper()
	encoded, err := json.Marshal(sample)
	if err != nil {
		t.Fatal(err)
	}
	var fields map[string]any
	if err := json.Unmarshal(encoded, &fields); err != nil {
		t.Fatal(err)
	}
	for name, value := range fields {
		s.add("output", kind, "."+name, fmt.Sprint(reflect.TypeOf(value).Kind()))
	}
}

// addMetrics adds the names, types and labels of the metrics of an appliance that has one of everything.
func (s surface) addMetrics(t *testing.T) {
	t.Helper()
	seconds, count := new(1.0), new(int64(1))
	m := metrics.New(func(context.Context, control.StatusRequest) (control.Status, error) {
		return control.Status{
			Protection: []control.Protection{{}},
			Warnings:   []control.Condition{{}},
			Appliances: []control.Appliance{{RTTSeconds: seconds, ClockOffsetSeconds: seconds}},
			Send:       []control.Task{{LagSeconds: seconds, Last: &control.Run{Result: control.ResultOK}}},
			Receive:    []control.Replica{{LagSeconds: seconds, Snapshots: count}},
			Pools: []control.Pool{{
				Self: true, SizeBytes: count, FreeBytes: count,
				ReceivesFrom: []control.Grant{{QuotaBytes: count, UsedBytes: count}},
			}},
		}, nil
	})
	m.Ended(state.Run{Side: state.Send, State: state.Done, Record: control.Record{ResumedBytes: 1}}, "")
	m.Ended(state.Run{Side: state.Send, State: state.Failed}, "")
	m.Ended(state.Run{Side: state.Receive, State: state.Done}, "nas-b")
	text, err := m.Text(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range regexp.MustCompile(`# TYPE (btrmesh_\w+) (\w+)\n(.*)`).FindAllStringSubmatch(text, -1) {
		name, kind, firstSample := family[1], family[2], family[3]
		s.add("metric", name, kind)
		for _, label := range regexp.MustCompile(`(\w+)="`).FindAllStringSubmatch(firstSample, -1) {
			s.add("metric", name, "label", label[1])
		}
	}
}

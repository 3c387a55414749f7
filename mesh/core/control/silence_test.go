package control_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func TestNoteSilence_SortedInHeader(t *testing.T) {
	c := serve(t, control.Read, func(s *control.Server) {
		control.Handle(s, control.RoutePools, func(ctx context.Context, r control.Where) ([]control.Pool, error) {
			if !r.All {
				return nil, nil
			}
			var wg sync.WaitGroup
			for _, name := range []string{"nas-d", "nas-b", "nas-c"} {
				wg.Go(func() { problem.NoteSilence(ctx, problem.Silence{Appliance: name, AsOf: testTime.UTC()}) })
			}
			wg.Wait()
			return nil, nil
		})
	})
	a, err := control.Call(t.Context(), c, control.RoutePools, control.Where{All: true})
	if err != nil {
		t.Fatal(err)
	}
	want := []problem.Silence{
		{Appliance: "nas-b", AsOf: testTime.UTC()},
		{Appliance: "nas-c", AsOf: testTime.UTC()},
		{Appliance: "nas-d", AsOf: testTime.UTC()},
	}
	if diff := cmp.Diff(want, a.Silent); diff != "" {
		t.Error(diff)
	}
	a, err = control.Call(t.Context(), c, control.RoutePools, control.Where{})
	if err != nil || strings.Contains(string(a.Raw), "silent") {
		t.Errorf("without silence the answer is %s, %v", a.Raw, err)
	}
}

func TestNoteSilence_IgnoredOutsideRequest(t *testing.T) {
	c := serve(t, control.Read, func(s *control.Server) {
		control.Handle(s, control.RoutePools, func(ctx context.Context, _ control.Where) ([]control.Pool, error) {
			problem.NoteSilence(t.Context(), problem.Silence{Appliance: "outside"})
			problem.NoteSilence(ctx, problem.Silence{Appliance: "inside"})
			return nil, nil
		})
	})
	answer, err := control.Call(t.Context(), c, control.RoutePools, control.Where{})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]problem.Silence{{Appliance: "inside"}}, answer.Silent); diff != "" {
		t.Error(diff)
	}
}

func TestMeshTask_IncludesAppliance(t *testing.T) {
	line, err := control.Encode(control.Head{}, control.MeshTask{Appliance: "nas-b", Name: "docs-nas-a"})
	if err != nil || !strings.Contains(string(line), `"item":{"appliance":"nas-b","task":"docs-nas-a",`) {
		t.Errorf("it is %s, %v", line, err)
	}
}

func TestDuplicate_CriticalOnlyForSelf(t *testing.T) {
	mine := control.Duplicate{Appliance: "nas-a", Self: true, Addresses: []string{"10.0.0.9:7945"}}.Condition()
	if mine.Level != control.Critical || !strings.Contains(mine.Text.String(), "To fix this, stop btrmesh on the clone") ||
		len(mine.Hints) != 1 {
		t.Errorf("of this one: %+v", mine)
	}
	other := control.Duplicate{Appliance: "nas-b", Addresses: []string{"10.0.0.8:7945", "10.0.0.9:7945"}}.Condition()
	want := "the key of nas-b is used by two machines (10.0.0.8:7945, 10.0.0.9:7945)."
	if other.Level != control.Degraded || other.Text.String() != want {
		t.Errorf("of another: %+v", other)
	}
}

func TestHeldRemoval_LimitsHints(t *testing.T) {
	h := control.HeldRemoval{By: "nas-b", Members: 20}
	for range 12 {
		h.Subjects = append(h.Subjects, "nas-x")
	}
	if got := len(h.Condition().Hints); got != 9 {
		t.Errorf("%d hints, want 9", got)
	}
}

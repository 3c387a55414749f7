package operation

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestStart_JoinsOnlyTheSameJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := NewSet(time.Now)
		go set.Run(t.Context()) //nolint:errcheck // always nil
		wait := func(ctx context.Context, _ *Operation) (int, error) {
			<-ctx.Done()
			return 0, context.Cause(ctx)
		}
		a, b := Job{Subject: "photos", Description: "A"}, Job{Subject: "photos", Description: "B"}

		ctx, disconnect := context.WithCancel(t.Context())
		first, err := Start(ctx, set, a, wait)
		disconnect()
		synctest.Wait()
		if err != nil || !first.Running() {
			t.Fatalf("the operation did not outlive its caller: %v", err)
		}
		if again, err := Start(t.Context(), set, a, wait); again != first {
			t.Errorf("the same job was not joined: %v", err)
		}
		if _, err := Start(t.Context(), set, b, wait); err == nil {
			t.Error("a different job was accepted")
		}

		first.Cancel()
		synctest.Wait()
		if _, err := Start(t.Context(), set, b, wait); err != nil || first.Status().Err == nil {
			t.Errorf("after cancelling: %v, %+v", err, first.Status())
		}
	})
}

func TestFollow_SendsTheResultOnlyAtTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := NewSet(time.Now)
		go set.Run(t.Context()) //nolint:errcheck // always nil
		errPartly := errors.New("partly done")
		started, err := Start(t.Context(), set, Job{Subject: "photos"}, func(context.Context, *Operation) (int, error) {
			time.Sleep(time.Minute)
			return 7, errPartly
		})
		if err != nil {
			t.Fatal(err)
		}
		if Find[int](set, "photos") != started || Find[string](set, "photos") != nil {
			t.Error("the operation is not found by the type of its result")
		}
		var last int
		err = started.Follow(t.Context(), func(status Status, result int) error {
			if status.EndedAt.IsZero() && result != 0 {
				t.Errorf("the running operation has the result %d", result)
			}
			last = result
			return status.Err
		})
		if last != 7 || !errors.Is(err, errPartly) {
			t.Errorf("the operation ended with %d, %v", last, err)
		}
		if Find[int](set, "photos") != nil {
			t.Error("the operation is found after its end")
		}
	})
}

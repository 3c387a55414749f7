package operation

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestStart_JoinsOnlyTheSameJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := NewSet(time.Now)
		go set.Run(t.Context()) //nolint:errcheck // always nil
		wait := func(ctx context.Context, _ *Operation) (any, error) {
			<-ctx.Done()
			return nil, context.Cause(ctx)
		}
		a, b := Job{Subject: "photos", Description: "A"}, Job{Subject: "photos", Description: "B"}

		ctx, disconnect := context.WithCancel(t.Context())
		first, err := set.Start(ctx, a, wait)
		disconnect()
		synctest.Wait()
		if err != nil || !first.Running() {
			t.Fatalf("the operation did not outlive its caller: %v", err)
		}
		if again, err := set.Start(t.Context(), a, wait); again != first {
			t.Errorf("the same job was not joined: %v", err)
		}
		if _, err := set.Start(t.Context(), b, wait); err == nil {
			t.Error("a different job was accepted")
		}

		first.Cancel()
		synctest.Wait()
		if _, err := set.Start(t.Context(), b, wait); err != nil || first.Status().Err == nil {
			t.Errorf("after cancelling: %v, %+v", err, first.Status())
		}
	})
}

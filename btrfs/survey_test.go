package btrfs

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

func TestSharedSurvey_NextCallerRepeatsAFailedPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shared sharedSurvey
		first, cancel := context.WithCancel(t.Context())
		go func() {
			_, err := shared.get(first, func(ctx context.Context) (*survey, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			})
			if !errors.Is(err, context.Canceled) {
				t.Errorf("the cancelled caller got %v", err)
			}
		}()
		synctest.Wait()

		passes := 0
		for range 2 {
			go func() {
				found, err := shared.get(t.Context(), func(context.Context) (*survey, error) {
					passes++
					return &survey{bytes: 7}, nil
				})
				if err != nil || found.bytes != 7 {
					t.Errorf("got %+v, %v", found, err)
				}
			}()
		}
		synctest.Wait()
		if passes != 0 {
			t.Errorf("%d passes ran beside the first", passes)
		}
		cancel()
		synctest.Wait()
		if passes != 1 {
			t.Errorf("two callers made %d passes", passes)
		}
	})
}

func TestSurvey_GivesUpALongList(t *testing.T) {
	found := survey{listsAll: true}
	for range maxSurveyedExtents {
		found.list(fileRange{})
	}
	if !found.listsAll || len(found.extents) != maxSurveyedExtents {
		t.Fatalf("%d extents are listed", len(found.extents))
	}
	found.list(fileRange{})
	found.list(fileRange{})
	if found.listsAll || found.extents != nil {
		t.Errorf("a partial list of %d extents remains", len(found.extents))
	}
}

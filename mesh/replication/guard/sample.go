package guard

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/scramble"
	"btrmesh/mesh/core/pools"
)

// sample is the result of looking at the files that a snapshot has lost. The zero value means that none were looked at.
type sample struct {
	scramble.Finding
	since      baseline
	isEvidence bool
}

// step is the change from one snapshot to the next.
type step struct {
	btrfs.Losses
	sampled *scramble.Finding // as in baseline
}

// countStep compares a snapshot with the previous one. If wantsSample is set, it samples the lost files in the same pass.
func countStep(ctx context.Context, pool *pools.Pool, r btrfs.LossRequest, wantsSample bool) (step, error) {
	if wantsSample {
		r.SampleBytes = scramble.MaxBytes
		r.SampleFrom = model.MinLostFiles
	}
	losses, err := pool.CountLosses(ctx, r)
	if err != nil || !wantsSample {
		return step{Losses: losses}, err
	}
	return step{Losses: losses, sampled: &losses.Sample}, nil
}

// sample looks at the changes since the previous snapshot. It spends the rest of its budget on older baselines: to find the
// start of an attack, or because a slow attack adds up there.
func (c comparison) sample(ctx context.Context, baselines []baseline) (sample, error) {
	if c.rules.Off || len(baselines) == 0 {
		return sample{}, nil
	}
	previous := baselines[len(baselines)-1]
	recent, err := c.sampleSince(ctx, previous, scramble.MaxBytes)
	if err != nil {
		return sample{}, err
	}
	if recent.isEvidence {
		return c.traceBack(ctx, recent, baselines)
	}
	oldest := slices.IndexFunc(baselines, func(b baseline) bool { return b.trips(c.rules.GuardSetting) })
	if recent.Scrambled > 0 {
		oldest = 0
	}
	if oldest < 0 || oldest == len(baselines)-1 {
		return recent, nil
	}
	return c.sampleSince(ctx, baselines[oldest], scramble.MaxBytes-recent.BytesRead)
}

// traceBack extends the evidence about the latest change to earlier baselines, as long as files became unreadable between them.
func (c comparison) traceBack(ctx context.Context, seen sample, baselines []baseline) (sample, error) {
	for _, b := range slices.Backward(baselines[:len(baselines)-1]) {
		between := c.request(b.snapshot)
		between.After = seen.since.snapshot
		between.SampleBytes = scramble.MaxBytes - seen.BytesRead
		losses, err := c.pool.CountLosses(ctx, between)
		if err != nil {
			return sample{}, fmt.Errorf("sample the earlier changes: %w", err)
		}
		found := losses.Sample
		if found.Scrambled == 0 {
			break
		}
		seen.since = b
		seen.BytesRead += found.BytesRead
		seen.Folder = commonFolder(seen.Folder, found.Folder)
		seen.IsConfined = seen.IsConfined && found.IsConfined
	}
	return seen, nil
}

func (c comparison) sampleSince(ctx context.Context, b baseline, maxBytes int64) (sample, error) {
	if b.lost < model.MinLostFiles || model.IsVault(c.pool.Name) {
		return sample{}, nil
	}
	if b.sampled == nil {
		request := c.request(b.snapshot)
		request.SampleBytes = maxBytes
		losses, err := c.pool.CountLosses(ctx, request)
		if err != nil {
			return sample{}, fmt.Errorf("sample the changed files: %w", err)
		}
		b.sampled = &losses.Sample
	}
	found := *b.sampled
	isEvidence := found.Scrambled >= scramble.Enough || c.rules.Threshold.IsReached(found.Scrambled, b.files)
	return sample{Finding: found, since: b, isEvidence: isEvidence}, nil
}

// among returns s with its baseline as it is in a list that has been measured again.
func (s sample) among(baselines []baseline) sample {
	if i := slices.IndexFunc(baselines, func(b baseline) bool { return b.snapshot == s.since.snapshot }); i >= 0 {
		s.since = baselines[i]
	}
	return s
}

// describe adds s to the one of pins that has the alarm.
func (s sample) describe(pins []newPin) []newPin {
	alarm := &pins[slices.IndexFunc(pins, newPin.isAlarm)]
	alarm.Traces = s.traces()
	alarm.Traces.IsConfined = alarm.Traces.IsConfined && alarm.Lost <= s.since.lost // else the sample missed earlier losses
	if s.isEvidence {
		alarm.Scrambled = s.Scrambled
	}
	return pins
}

func (s sample) traces() model.Traces {
	isStorable := utf8.ValidString(s.Folder)
	if !isStorable || (s.Scrambled > 0 && !s.isEvidence) { // a few unreadable files do not show where the others were
		return model.Traces{}
	}
	traces := model.Traces{Folder: s.Folder, IsConfined: s.IsConfined}
	if s.isEvidence {
		copy(traces.Examples[:], s.Examples)
		traces.Owner = s.Owner
	}
	return traces
}

// widen returns the traces of an attack that has continued with s.
func (s sample) widen(before model.Traces) model.Traces {
	now := s.traces()
	before.Folder = commonFolder(before.Folder, now.Folder)
	before.IsConfined = before.IsConfined && now.IsConfined
	return before
}

// commonFolder returns the innermost folder that contains two others. The top is "".
func commonFolder(a, b string) string {
	first, second := strings.Split(a, "/"), strings.Split(b, "/")
	common := 0
	for common < min(len(first), len(second)) && first[common] == second[common] {
		common++
	}
	return strings.Join(first[:common], "/")
}

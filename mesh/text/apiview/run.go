package apiview

import (
	"cmp"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// Run renders a run, with live progress if it is running.
func (svc *Service) Run(rec state.Run) control.Run {
	live, ok := svc.Runs.Live(rec)
	rec = latestRecord(rec, live, ok)
	shown := control.Run{
		Record: rec.Record, Appliance: svc.Name(), Self: true, Side: rec.Side.String(),
		Peer: svc.Peers.NameOf(rec.Peer), Result: ResultOf(rec), Skipped: rec.Skipped,
		ApartBytes: rec.ApartBytes, WireBytes: rec.WireBytes, Chunks: control.Chunks(rec.Chunks),
	}
	if rec.Kind != state.Unchanged {
		shown.Kind = rec.Kind.String()
	}
	if rec.Peer.IsZero() {
		shown.Peer, shown.Kind = "", control.RunLocal
	}
	switch {
	case rec.State.Final():
		lasted := rec.Ended.Sub(rec.Started)
		shown.TookSeconds = new(lasted.Seconds())
		if rec.StreamBytes > 0 && lasted > 0 {
			shown.BytesPerSecond = new(float64(rec.StreamBytes) / lasted.Seconds())
		}
		if rec.Code != "" {
			explainFailure(&shown, rec)
		}
	case !ok && rec.Side == state.Send && rec.Code != "": // the target failed while committing; the next run settles it
		shown.Result = control.ResultFailed
		explainFailure(&shown, rec)
	case !ok:
		shown.Result, shown.Reason = svc.unsettledResult(rec, shown.Peer)
	default:
		moved := max(rec.AppliedBytes-rec.ResumedBytes-live.ReusedBytes.Load(), 0)
		if rate := live.Applied.Rate(time.Now(), moved); rate > 0 {
			shown.BytesPerSecond = &rate
		}
		if limit := svc.limitOf(rec); limit > 0 && rec.Side == state.Send {
			shown.LimitBytesPerSecond = &limit
			shown.AtLimit = live.Line.Rate(time.Now(), rec.DataBytes) >= 0.8*float64(limit) // at this rate the limit is the bottleneck
		}
	}
	return shown
}

func explainFailure(shown *control.Run, rec state.Run) {
	shown.Reason = runs.ReasonOf(rec)
	shown.Error = runs.ToldOf(rec)
	shown.Error.Exit = problem.ExitTransfer
	if private := runs.ToldWithFileNames(rec); private.Msg != shown.Error.Msg {
		private.Exit = problem.ExitTransfer
		shown.ErrorWithFileNames = private
	}
}

// limitOf returns the lower of the limits of a run's task and place in bytes per second; 0 means unlimited.
func (svc *Service) limitOf(rec state.Run) int64 {
	limit := svc.Limits.Lowest(rec)
	if ofVault := svc.Vaults.LimitOf(rec.Pool); ofVault > 0 {
		return min(cmp.Or(limit, ofVault), ofVault)
	}
	return limit
}

// latestRecord returns the stored record of a run, or that of the live run if it is more recent. The end of a run
// is stored before the live run has it.
func latestRecord(stored state.Run, live *runs.Run, isLive bool) state.Run {
	if !isLive || stored.State.Final() {
		return stored
	}
	return live.Record()
}

// unsettledResult returns the result to show for a run whose outcome was lost in a crash or outage. The
// next run asks the target; if there will be none, the run counts as failed.
func (svc *Service) unsettledResult(rec state.Run, peer string) (control.Result, phrase.Text) {
	if rec.Side == state.Receive {
		return control.ResultRunning, phrase.Sprintf("interrupted; the result will be known when pool %s is available", rec.Pool)
	}
	task, err := state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(rec.Task) })
	if err == nil && !task.Enabled || !svc.Members.Has(rec.Peer) {
		return control.ResultFailed, phrase.Sprintf("interrupted; the result on %s is unknown", peer)
	}
	return control.ResultRunning, phrase.Sprintf("the answer of %s was lost; the next run asks for it", peer)
}

// ResultOf returns the result of a run as the history shows it.
func ResultOf(rec state.Run) control.Result {
	switch {
	case !rec.State.Final():
		return control.ResultRunning
	case rec.State == state.Done && rec.Kind == state.Unchanged:
		return control.ResultUnchanged
	case rec.State == state.Done:
		return control.ResultOK
	}
	return control.Result(rec.State.String()) // failed, cancelled, paused
}

package web

import (
	"net/http"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/say"
)

type overview struct {
	control.Status
	Copies      copies
	Causes      folded[control.Cause]
	Unprotected folded[string]
	DiskNotes   []string
	Runs        folded[shownRun] // active runs, then waiting ones
}

type shownRun struct {
	Name, What string
	Task       string // task to cancel; empty for incoming runs, which only the source cancels
	Progress   *control.Run
	Why        string // reason for waiting
}

func (s *Server) overview(r *http.Request) (any, error) {
	st, err := s.API.Status(r.Context(), control.StatusRequest{})
	return overviewOf(r, st), err
}

func overviewOf(r *http.Request, st control.Status) overview {
	var active, waiting []shownRun
	for _, t := range st.Send {
		run := shownRun{t.Name, t.Share + " → " + say.Destination(t), t.Name, t.Progress, t.Reason}
		if t.Progress != nil {
			active = append(active, run)
		} else if t.State == control.StateWaiting || t.State == control.StatePaused {
			waiting = append(waiting, run)
		}
	}
	for _, replica := range st.Receive {
		if replica.Progress != nil {
			active = append(active, shownRun{Name: replica.Address, What: replica.Address, Progress: replica.Progress})
		}
	}
	return overview{
		Status: st, Copies: copiesIn(r, st), Causes: fold(st.Causes), Unprotected: fold(st.Verdict.WithoutTask),
		Runs: fold(append(active, waiting...)), DiskNotes: say.Disks(st.Disks, time.Now()),
	}
}

type shownDoctor struct {
	Checks    []control.Check
	Dismissed []control.Notice
}

func (s *Server) doctor(r *http.Request) (any, error) {
	checks, err := s.API.Doctor(r.Context(), control.DoctorRequest{})
	if err != nil {
		return nil, err
	}
	notices, err := s.API.Notices(r.Context(), control.None{})
	return shownDoctor{checks, seq.Filter(notices, func(n control.Notice) bool { return n.Dismissed })}, err
}

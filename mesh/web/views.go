package web

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
)

// view describes a page: its URL pattern, template name, navigation tab and data source.
type view struct {
	path, name, tab string
	data            func(*Server, *http.Request) (any, error)
}

// views lists the pages that require a login.
var views = []view{
	{"/{$}", "status", "/", (*Server).overview},
	{
		"/send", "send", "/send",
		func(s *Server, r *http.Request) (any, error) { return s.API.Tasks(r.Context(), control.TasksRequest{}) },
	},
	{"/tasks/new", "new", "/send", (*Server).newTask},
	{"/tasks/{task}", "task", "/send", (*Server).task},
	{"/tasks/{task}/runs/{run}", "run", "/send", (*Server).run},
	{"/receive", "receive", "/receive", func(s *Server, r *http.Request) (any, error) {
		return s.API.Replicas(r.Context(), control.Where{})
	}},
	{"/receive/{replica}", "replica", "/receive", (*Server).replica},
	{"/appliances", "appliances", "/appliances", (*Server).appliances},
	{"/pools", "pools", "/pools", (*Server).pools},
	{"/doctor", "doctor", "/doctor", func(s *Server, r *http.Request) (any, error) {
		return s.API.Doctor(r.Context(), control.DoctorRequest{})
	}},
}

type overview struct {
	control.Status
	Copies copies
	Runs   []shownRun // active and waiting runs
}

type shownRun struct {
	Name, What string
	Task       string // task to cancel; empty for incoming runs, which only the source cancels
	Progress   *control.Run
	Why        string // reason for waiting
}

func (s *Server) overview(r *http.Request) (any, error) {
	st, err := s.API.Status(r.Context(), control.StatusRequest{})
	shown := overview{Status: st, Copies: copiesIn(st)}
	for _, t := range st.Send {
		if t.Progress != nil || t.State == control.StateWaiting || t.State == control.StatePaused {
			shown.Runs = append(shown.Runs, shownRun{t.Name, t.Share + " → " + t.Target, t.Name, t.Progress, t.Reason})
		}
	}
	for _, r := range st.Receive {
		if r.Progress != nil {
			shown.Runs = append(shown.Runs, shownRun{Name: r.Address, What: r.Address, Progress: r.Progress})
		}
	}
	return shown, err
}

// newTask is the data of the form that adds a task, including the result of a dry run.
type newTask struct {
	Shares     []control.Share
	Appliances []control.Appliance
	Pools      []control.Pool // pools of the selected target that accept our replicas
	Plan       *control.Plan
	Refused    *control.Error
}

// HasShare reports whether the form offers a share, given as "pool:name".
func (n newTask) HasShare(name string) bool {
	return slices.ContainsFunc(n.Shares, func(s control.Share) bool { return s.Pool+":"+s.Name == name })
}

func (s *Server) newTask(r *http.Request) (any, error) {
	ctx := r.Context()
	shares, err := s.API.Shares(ctx, control.Where{})
	appliances, err2 := s.API.Appliances(ctx, control.AppliancesRequest{})
	if err := errors.Join(err, err2); err != nil {
		return nil, err
	}
	slices.SortStableFunc(appliances, func(a, b control.Appliance) int { return cmp.Compare(rank(a), rank(b)) })
	to := cmp.Or(r.FormValue("to"), appliances[0].Name)
	pools, err := s.API.Pools(ctx, control.Where{On: to})
	if err != nil {
		return nil, err
	}
	pools = slices.DeleteFunc(pools, func(p control.Pool) bool {
		return !p.Self && !slices.ContainsFunc(p.ReceivesFrom, func(g control.Grant) bool {
			return g.Appliance == s.API.Name()
		})
	})
	form := newTask{Shares: shares, Appliances: appliances, Pools: pools}
	if r.FormValue("share") == "" || len(pools) == 0 {
		return form, nil
	}
	if !slices.ContainsFunc(pools, func(p control.Pool) bool { return p.Name == r.FormValue("pool") }) {
		r.Form.Set("pool", pools[0].Name) // the user selected a different target
	}
	r.Form.Set("to", to) // links to this form specify only the share
	if !r.Form.Has("every") {
		r.Form.Set("every", "300")
	}
	add := newTaskOf(r)
	add.DryRun = true
	if change, err := s.API.AddTask(ctx, add); err != nil {
		form.Refused = control.AsError(err)
	} else if form.Plan = change.Plan; form.Plan != nil {
		form.Refused = form.Plan.Refused
	}
	return form, nil
}

// rank orders candidate targets: online peers, then other peers, then this appliance.
func rank(a control.Appliance) int {
	switch {
	case a.Self:
		return 2
	case a.State != control.Online:
		return 1
	}
	return 0
}

const (
	historyPage  = 50 // runs
	chartTime    = 24 * time.Hour
	maxChartRuns = 1500 // enough for one run per minute
)

type shownTask struct {
	control.Task
	Chart  *chart
	Runs   []control.Run
	Failed bool // list only failed runs
	More   int64
}

func (s *Server) task(r *http.Request) (any, error) {
	t, err := s.API.Task(r.Context(), control.TaskRequest{Task: r.PathValue("task")})
	if err != nil {
		return nil, err
	}
	limit, _ := strconv.ParseInt(r.FormValue("runs"), 10, 64)
	limit = min(max(limit, historyPage), 100*historyPage)
	shown := shownTask{Task: t, Failed: r.FormValue("failed") != ""}
	day, err := s.API.TaskHistory(r.Context(), control.HistoryRequest{
		Task: t.Name, SinceSeconds: int64(chartTime.Seconds()), Limit: maxChartRuns,
	})
	runs, err2 := s.API.TaskHistory(r.Context(), control.HistoryRequest{Task: t.Name, Failed: shown.Failed, Limit: limit})
	shown.Chart, shown.Runs = chartOf(t, s.API.Lags(t.Name), day, time.Now(), s.Zone()), runs
	if int64(len(runs)) == limit {
		shown.More = limit + historyPage
	}
	return shown, errors.Join(err, err2)
}

func (s *Server) run(r *http.Request) (any, error) {
	number, _ := strconv.ParseUint(r.PathValue("run"), 10, 64)
	return s.API.RunAt(r.PathValue("task"), number)
}

type shownReplica struct {
	control.Replica
	All        []control.ReplicaSnapshot
	Promotion  *control.RestoredShare // preview; nil if the replica cannot be promoted
	Refused    *control.Error         // why promotion is impossible; nil if already promoted
	Operations []control.Operation
	Pools      []control.Pool // the source's pools, for failback
}

// HasSnapshot reports whether the replica has a snapshot with the given name.
func (r shownReplica) HasSnapshot(name string) bool {
	return slices.ContainsFunc(r.All, func(s control.ReplicaSnapshot) bool { return s.Name == name })
}

func (s *Server) replica(r *http.Request) (any, error) {
	ctx, name := r.Context(), r.PathValue("replica")
	all, err := s.API.Replicas(ctx, control.Where{})
	snapshots, err2 := s.API.ReplicaSnapshots(ctx, control.SnapshotsRequest{Replica: name})
	if err := errors.Join(err, err2); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(one control.Replica) bool { return one.Address == name })
	if i < 0 {
		return nil, fail.ReplicaNotFound(name, "")
	}
	shown := shownReplica{Replica: all[i], All: snapshots}
	shown.Operations = slices.DeleteFunc(s.API.Operations(), func(o control.Operation) bool { return o.Subject != name })
	if shown.State != control.StatePromoted {
		would, err := s.API.PromoteReplica(ctx, control.PromoteReplica{Replica: name, Dry: control.Dry{DryRun: true}})
		if err != nil {
			shown.Refused = control.AsError(err)
		} else {
			shown.Promotion = &would
		}
	} else if shown.Pools, err = s.API.Pools(ctx, control.Where{On: shown.Source}); err != nil {
		s.Log.Debug("cannot list the source's pools", "source", shown.Source, "err", err)
	}
	return shown, nil
}

type shownAppliances struct {
	All    []control.Appliance
	Invite *control.Invite // created in this session; includes the code
	Pools  []control.Pool  // local pools
}

func (s *Server) appliances(r *http.Request) (any, error) {
	all, err := s.API.Appliances(r.Context(), control.AppliancesRequest{})
	pools, err2 := s.API.LocalPools(r.Context())
	shown := shownAppliances{All: all, Pools: pools}
	if made := sessionOf(r.Context()).invite.Load(); made != nil {
		if now, err := s.API.InviteNumber(made.Number); err == nil {
			now.Code = made.Code
			shown.Invite = &now
		}
	}
	return shown, errors.Join(err, err2)
}

type shownPools struct {
	Pools      []control.Pool
	Shares     []control.Share
	Appliances []control.Appliance // excludes this appliance
}

func (s *Server) pools(r *http.Request) (any, error) {
	pools, err := s.API.LocalPools(r.Context())
	shares, err2 := s.API.Shares(r.Context(), control.Where{})
	all, err3 := s.API.Appliances(r.Context(), control.AppliancesRequest{})
	others := slices.DeleteFunc(all, func(a control.Appliance) bool { return a.Self })
	return shownPools{pools, shares, others}, errors.Join(err, err2, err3)
}

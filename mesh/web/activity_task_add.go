package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
	"btrmesh/state/task"
)

// newTask is the input of the forms that add a task.
type newTask struct {
	control.AddTask
	settings  *settingsEditor
	mayIgnore bool // a vault is among the targets
}

func (n *newTask) request(dry control.Dry) control.AddTask {
	req := n.AddTask
	req.TaskSettings = n.settings.patch.Apply(task.Settings{EverySeconds: n.settings.current.EverySeconds})
	req.NoVerify, req.Dry = n.settings.patch.DisablesVerify(), dry
	return req
}

func (s *Server) addTask(r *http.Request) (*form.Form, error) {
	targets, err := s.targetOptions(r.Context())
	if err != nil {
		return nil, err
	}
	n := &newTask{Pool: param(r, "pool")}
	target := &form.Field{
		Name: "to", Label: "Target", Kind: form.SelectField, Options: targets, Read: form.Into(&n.To, form.Verbatim),
		Help:  "An appliance gives access on its Pools page.",
		Codes: []string{problem.CodeSelfTarget, problem.CodePeerUnreachable, problem.CodePoolNotFound, problem.CodeNotGranted},
	}
	if len(targets) > 0 {
		n.To = cmp.Or(param(r, "to"), targets[0].Value) // until the field is read
	}
	n.mayIgnore = slices.ContainsFunc(targets, func(o form.Option) bool {
		_, pool, _ := strings.Cut(o.Value, ":")
		return model.IsVault(pool)
	})
	nested := &form.Field{
		Name: "recursive", Label: "Nested subvolumes", Kind: form.SelectField,
		Options: []form.Option{{Value: "yes", Label: "Include them, now and later"}, {Value: "no", Label: "Leave them out"}},
		Read: func(_, text string) error {
			n.Recursive = new(text != "no")
			return nil
		},
	}
	return s.newTaskForm(r.Context(), "Add replication task", n, target, nested)
}

func (s *Server) addLocalTask(r *http.Request) (*form.Form, error) {
	f, err := s.newTaskForm(r.Context(), "Add local-only task", &newTask{LocalOnly: true})
	if err != nil {
		return nil, err
	}
	f.Intro = []phrase.Text{"Local restore points undo mistakes, but they are lost with the pool. They are not a backup."}
	return f, nil
}

func (s *Server) newTaskForm(ctx context.Context, title string, n *newTask, target ...*form.Field) (*form.Form, error) {
	shares, err := s.shareOptions(ctx, !n.LocalOnly)
	if err != nil {
		return nil, err
	}
	n.settings = editSettings(proposeFor([]string{n.To}, defaultSettings(n.LocalOnly)), n.LocalOnly)
	if n.mayIgnore {
		n.settings.offerIgnore()
	}
	share := &form.Field{
		Name: "share", Label: "Share", Kind: form.SelectField, Options: shares, Read: form.Into(&n.Share, form.Verbatim),
		Codes: []string{problem.CodeShareNotFound, problem.CodeTaskExists, problem.CodeShareHandedOver},
	}
	name := &form.Field{
		Name: "name", Label: "Task name", Help: "By default, it is named after the share and the target.", Advanced: true,
		Read: form.Into(&n.Name, form.Trimmed), Codes: []string{problem.CodeBadName},
	}
	return &form.Form{
		Title: title, Button: title, Fields: slices.Concat([]*form.Field{share}, target, n.settings.collapsed(), []*form.Field{name}),
		DryRun: func(ctx context.Context) ([]control.Fact, error) { return s.previewTask(ctx, n) },
		Submit: func(ctx context.Context) (form.Outcome, error) { return s.createTask(ctx, n) },
	}, nil
}

func (s *Server) previewTask(ctx context.Context, n *newTask) ([]control.Fact, error) {
	change, err := s.API.AddTask(ctx, n.request(dryRun))
	if err != nil {
		return nil, err
	}
	facts, err := s.describePlan(change.Plan)
	facts = append(facts, say.Warnings(slices.Concat(change.Caveats, change.Warnings))...)
	settings := n.settings.settings()
	facts = append(facts, ignoreFacts(settings)...)
	return slices.Concat(facts, s.locale().retentionFacts(settings, n.LocalOnly), vaultIntervalFacts([]string{n.To}, settings)), err
}

func (s *Server) createTask(ctx context.Context, n *newTask) (form.Outcome, error) {
	change, err := s.API.AddTask(ctx, n.request(control.Dry{}))
	if err != nil {
		return form.Outcome{}, err
	}
	return form.Outcome{Notice: phrase.Sprintf("Added task %s", change.Task.Name), Details: change.Warnings, Next: taskURL(change.Task.Name)}, nil
}

// describePlan returns the facts of a dry run and the error that the real request would return.
func (s *Server) describePlan(plan *control.Plan) (facts []control.Fact, err error) {
	switch {
	case plan == nil:
		return nil, nil
	case plan.Task != nil:
		facts = s.locale().describeNewTask(*plan.Task)
	default:
		facts = []control.Fact{{Name: "action", Text: plan.Would}}
	}
	if plan.Refused != nil {
		err = plan.Refused
	}
	return append(facts, plan.Facts...), err
}

// describeNewTask words the dry run of a new task.
func (l locale) describeNewTask(t control.TaskPreview) []control.Fact {
	size := func(format string, bytes *int64) string {
		if bytes == nil {
			return ""
		}
		return fmt.Sprintf(format, l.Amount(*bytes))
	}
	access := size(", with a quota of %s", t.QuotaBytes)
	if !t.Granted {
		access = "; " + t.Source + " has no access to it"
	}
	place := t.Target + ", pool " + t.TargetPool + size(", %s free", t.FreeBytes) + access
	if model.IsVault(t.TargetPool) {
		place = poolPhrase(t.TargetPool) + size(", %s free", t.FreeBytes)
	}
	facts := []control.Fact{
		{Name: "share", Text: phrase.Sprintf("%s in pool %s%s", t.Share, t.Pool, size(", %s", t.ReferencedBytes))},
		{Name: "place", Text: phrase.Of(place)},
		{Name: "schedule", Text: phrase.Of(l.Every(t.TaskSettings))},
	}
	if t.LimitBytesPerSecond > 0 {
		facts = append(facts, control.Fact{Name: "speed", Text: phrase.Sprintf("at most %s", l.Rate(float64(t.LimitBytesPerSecond)))})
	}
	if t.Window != "" {
		facts = append(facts, control.Fact{Name: "time window", Text: phrase.Of(t.Window)})
	}
	if t.Base != "" {
		facts = append(facts, control.Fact{Name: "builds on", Text: phrase.Sprintf("%s, which another tool has copied", t.Base)})
	}
	if t.FirstKind == "" {
		return facts
	}
	first := "only the changes"
	if t.FirstKind == control.ActionFull {
		first = "the whole share"
	}
	first += size(", about %s", t.EstimateBytes) + say.Prefixed(", starts ", t.Starts)
	return append(facts, control.Fact{Name: "first copy", Text: phrase.Of(first)})
}

// shareOptions lists the local shares and, if withReplicas is set, the replicas that can be forwarded.
func (s *Server) shareOptions(ctx context.Context, withReplicas bool) (options []form.Option, err error) {
	shares, err := s.API.Shares(ctx, control.Where{})
	for _, share := range shares {
		address := share.Pool + ":" + share.Name
		label := share.Name + " in " + share.Pool + s.style().Size(", %s", share.ReferencedBytes)
		if len(share.ReplicatesTo) > 0 {
			label += " (" + quantity.Count(int64(len(share.ReplicatesTo)), "task") + ")"
		}
		options = append(options, form.Option{Value: address, Label: label})
	}
	if err != nil || !withReplicas {
		return options, err
	}
	replicas, err := s.API.Replicas(ctx, control.Where{})
	for _, replica := range replicas {
		if !model.IsVault(replica.Pool) {
			options = append(options, form.Option{Value: replica.Address, Label: replica.Address + " (a copy held here)"})
		}
	}
	return options, err
}

// targetOptions lists the pools that accept our replicas, the vaults, the other remote pools and the local ones.
func (s *Server) targetOptions(ctx context.Context) ([]form.Option, error) {
	pools, err := withoutVaults(s.API.Pools(ctx, control.Where{All: true}))
	if err != nil {
		return nil, err
	}
	vaults, err := s.API.Vaults(ctx, control.None{})
	if err != nil {
		return nil, err
	}
	var granted, closed, local []form.Option
	for _, p := range pools {
		address := p.Appliance + ":" + p.Name
		label := p.Appliance + ", " + p.Name + s.locale().freeSpace(p)
		switch {
		case p.Self:
			local = append(local, form.Option{Value: address, Label: label + " (this appliance)"})
		case grantOf(p, s.API.Name()) == nil:
			closed = append(closed, form.Option{Value: address, Label: label + " (no access)"})
		default:
			granted = append(granted, form.Option{Value: address, Label: label})
		}
	}
	return slices.Concat(granted, s.locale().vaultOptions(vaults), closed, local), nil
}

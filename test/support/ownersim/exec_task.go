package ownersim

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
)

func (s *sim) execTask(ctx context.Context, c command) error {
	n := c.on
	switch c.verb {
	case "task add":
		return s.execAddTask(ctx, c)
	case "task edit":
		return s.execEditTask(ctx, c)
	case "task rename":
		return s.execRenameTask(ctx, c)
	case "task run":
		s.sentInFull[n] = s.sentInFull[n] || c.full
		return errorOf(call(ctx, n, control.RouteTaskRun, c.object, control.RunTask{Full: c.full}))
	case "task cancel":
		return errorOf(call(ctx, n, control.RouteTaskCancel, c.object, control.CancelTask{}))
	case "task enable":
		return errorOf(call(ctx, n, control.RouteTaskEnable, c.object, control.TaskRequest{}))
	case "task disable":
		return s.execDisable(ctx, c)
	case "task archive":
		s.stopTask(c)
		delete(n.tasks, c.object)
		return errorOf(call(ctx, n, control.RouteTaskArchive, c.object, control.TaskRequest{}))
	}
	return s.unknown(c)
}

func (s *sim) execAddTask(ctx context.Context, c command) error {
	to, pool, _ := strings.Cut(c.to, ":")
	req := control.AddTask{Share: c.object, To: to, Pool: cmp.Or(c.pool, pool), TaskSettings: c.settings}
	c.on.accepted[to] = true
	s.sentInFull[c.on] = true
	s.adopt(c.on, c.object)
	if strings.Contains(c.object, "@") {
		s.relays[replicaID{place{s.node(to), cmp.Or(req.Pool, Pool)}, c.object + "@" + c.on.Name()}] = true
	}
	if c.recursive {
		s.acceptGrantors(c.on)
		return errorOf(call(ctx, c.on, control.RoutePolicyForTree, "", req))
	}
	req.Recursive = new(false) // the ledger follows the tasks by hand one by one
	change, err := call(ctx, c.on, control.RouteTaskAdd, "", req)
	if err != nil {
		return err
	}
	c.on.tasks[change.Task.Name] = taskSetting{byHand: !c.on.draining[change.Task.Target]}.with(c.settings)
	return nil
}

// adopt notes that the owner has done something that may replicate the share with the given name.
func (s *sim) adopt(n *node, name string) {
	name = withoutPool(name)
	for _, share := range s.disks.shares(n) {
		if share.Path == name || isInside(share.Path, name) {
			delete(s.private, share.UUID)
		}
	}
}

func (s *sim) execEditTask(ctx context.Context, c command) error {
	patch, err := json.Marshal(patchOf(c))
	s.must(err)
	if _, err := call(ctx, c.on, control.RouteTaskEdit, c.object, control.EditTask{Set: patch}); err != nil {
		return err
	}
	setting := c.on.tasks[c.object].with(c.settings)
	if c.schedule != "" {
		setting.EverySeconds = 0
	}
	c.on.tasks[c.object] = setting
	return nil
}

// patchOf returns the task settings that a command gives.
func patchOf(c command) task.Patch {
	return task.Patch{
		EverySeconds: unlessZero(c.settings.EverySeconds), Schedule: unlessZero(c.schedule),
		KeepSource: unlessZero(c.settings.KeepSource), KeepTarget: unlessZero(c.settings.KeepTarget),
		LimitBytesPerSecond: unlessZero(c.settings.LimitBytesPerSecond), Ignore: unlessZero(c.settings.Ignore),
	}
}

func unlessZero[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

func (s *sim) execRenameTask(ctx context.Context, c command) error {
	if _, err := call(ctx, c.on, control.RouteTaskRename, c.object, control.RenameTask{Name: c.operand}); err != nil {
		return err
	}
	c.on.tasks[c.operand] = c.on.tasks[c.object]
	delete(c.on.tasks, c.object)
	s.lastHeld[taskID{c.on, c.operand}] = s.lastHeld[taskID{c.on, c.object}]
	for id, subject := range s.pinned {
		if v, _ := s.disks.find(id); v.on == c.on && subject == c.object {
			s.pinned[id] = c.operand
		}
	}
	return nil
}

// stopTask notes that the owner stops a task. A nested subvolume is thereby accepted as missing.
func (s *sim) stopTask(c command) {
	clear(s.protected)
	share, known := s.lastHeld[taskID{c.on, c.object}]
	if !known {
		s.stopProtecting(c.on)
	}
	if v, exists := s.disks.find(share); exists {
		s.waived[v.family] = true
	}
}

var dryRun = control.Dry{DryRun: true}

func (s *sim) execDisable(ctx context.Context, c command) error {
	s.stopTask(c)
	_, dryErr := call(ctx, c.on, control.RouteTaskDisable, c.object, control.DisableTask{Release: c.release, Dry: dryRun})
	s.observe()
	if dryErr == nil && c.release {
		for _, v := range s.disks.heldBy(c.on, c.object) {
			s.released[v.Origin()] = true
			delete(s.guarded, v.content)
		}
	}
	return errorOf(call(ctx, c.on, control.RouteTaskDisable, c.object, control.DisableTask{Release: c.release}))
}

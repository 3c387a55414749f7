package task

// Phase is the stage of a task's life cycle. The values are stored and appear in JSON.
type Phase string

// The phases.
const (
	// Active tasks run on schedule.
	Active Phase = "active"
	// Disabled tasks were stopped by the operator.
	Disabled Phase = "disabled"
	// HandingOver tasks make their share read-only and send its final state.
	HandingOver Phase = "handing_over"
	// HandedOver tasks have stopped with their share read-only.
	HandedOver Phase = "handed_over"
	// TargetPromoted tasks are refused because their replica became a live share.
	// They keep retrying, since deleting that share undoes the promotion.
	TargetPromoted Phase = "target_promoted"
	// Retired tasks have no more work: the share moved to the target, or the
	// snapshot that they were to restore was delivered.
	Retired Phase = "retired"
	// Archived tasks are stopped and hidden. They do not keep another task from taking their place.
	Archived Phase = "archived"
)

// Runs reports whether the scheduler starts runs in this phase.
func (p Phase) Runs() bool { return p == Active || p == HandingOver || p == TargetPromoted }

// InHandover reports whether a handover was started and not taken back.
func (p Phase) InHandover() bool { return p == HandingOver || p == HandedOver }

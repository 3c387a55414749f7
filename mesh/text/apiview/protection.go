package apiview

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
)

// Level returns the condition level of a severity; it is empty for health.OK.
func Level(s health.Severity) string {
	return [...]string{health.OK: "", health.Degraded: control.Degraded, health.Critical: control.Critical}[s]
}

// Protection renders the assessment of a share.
func (svc *Service) Protection(p health.Protection) control.Protection {
	shown := control.Protection{
		Appliance: svc.Peers.NameOf(p.Share.Appliance), Pool: p.PoolName, Share: p.Name, ShareUUID: p.Share.Subvolume,
		State: string(p.Status), Level: Level(p.Severity), Reason: svc.ShareCondition(p).Text,
		IntactCopies: int64(p.IntactCopies()), Copies: []control.Copy{}, Omits: p.Omits, Uncovered: p.Uncovered,
		WantedCopies: int64(p.Goal.Wanted), CurrentCopies: int64(p.CurrentCopies()), PartOf: p.PartOf, ShareID: p.RootID,
	}
	for _, c := range p.Copies {
		shown.Copies = append(shown.Copies, svc.copyOf(c))
	}
	for _, c := range p.Lacking {
		lacking := control.Copy{Appliance: svc.Peers.NameOf(c.ID.Holder), Pool: c.PoolName, Health: svc.CopyHealth(c)}
		shown.Lacking = append(shown.Lacking, lacking)
	}
	if p.Status == health.Paused {
		shown.Hints = svc.Adviser.ForPaused(p)
	}
	return shown
}

// On gives a hint the appliance to run it on, unless that is this one.
func (svc *Service) On(id certs.ID, command hint.Hint) hint.Hint {
	if id == svc.Me {
		return command
	}
	return command.On(svc.Peers.NameOf(id))
}

// Place names the appliance and pool of a copy.
func (svc *Service) Place(c inventory.Copy) string {
	return svc.Peers.NameOf(c.ID.Holder) + ":" + c.PoolName
}

// ShareCondition explains why a share is at risk. It is zero for a share that is not.
func (svc *Service) ShareCondition(p health.Protection) control.Condition {
	if p.Severity == health.OK {
		return control.Condition{}
	}
	source, name := svc.Peers.NameOf(p.Share.Appliance), p.Name
	if p.Share.Appliance != svc.Me {
		name += " on " + svc.SourceName(p)
	}
	code, subject := "share."+string(p.Status), source+":"+p.PoolName+":"+p.Name
	if t, ignoresAll := p.IgnoringTask(); ignoresAll {
		return Condition(code, subject, Level(p.Severity), svc.Adviser.Next(p),
			"%s has an empty copy on %s:%s, because the patterns leave out every file.", name, source, t.TargetPool)
	}
	if problem, fix := svc.goalProblem(p); problem != "" {
		return Condition(code, subject, Level(p.Severity), hint.List{fix}, "%s: %s.", name, problem)
	}
	return Condition(code, subject, Level(p.Severity), svc.Adviser.Next(p), "%s %s.", name, svc.shareProblem(p))
}

// SourceName names the appliance of a share in a sentence. For one that was never a member, the copies tell the name.
func (svc *Service) SourceName(p health.Protection) string {
	name := svc.Peers.NameOf(p.Share.Appliance)
	for _, c := range p.Copies {
		if name == c.ID.Source.Short() && c.SentBy != "" {
			return c.SentBy + " (" + name + ")" // commands take the ID
		}
	}
	return name
}

func (svc *Service) lastSeen(c health.Copy) string {
	return "offline, last seen " + quantity.Ago(svc.Now().Sub(c.ObservedAt))
}

func (svc *Service) shareProblem(p health.Protection) string {
	best := p.BestCopy()
	switch p.Status {
	case health.Pending:
		return "is waiting for " + svc.Peers.NameOf(p.MainTask().Target) + " to confirm its first copy"
	case health.Late:
		text := "has no current copy: the newest is on " + svc.Place(best.Copy)
		if !best.AsOf.IsZero() {
			text += " and " + quantity.Duration(best.Age.Round(time.Second)) + " old"
		}
		if best.Offline {
			text += " (" + svc.lastSeen(best) + ")"
		}
		if best.LacksChange() {
			text += ", and a run has failed to copy the later changes"
		}
		return text + svc.refusalNote(p)
	case health.Offline:
		lost := p.OfflineCopy()
		return "has its copy on " + svc.Place(lost.Copy) + ", which is " + svc.lastSeen(lost)
	case health.Incomplete:
		if len(p.Omits) == 0 {
			return "is only partly replicated: its copy on " + svc.Place(best.Copy) +
				" lacks the nested subvolumes " + btrfs.Some(best.Missing)
		}
		return "is only partly replicated: no task copies the nested subvolumes " + btrfs.Some(p.Omits)
	case health.Uncovered:
		return "is replicated, but its copies lack the files at " + shell.Plain(btrfs.Some(p.Uncovered))
	case health.NewerWork:
		return "continues from a state that lacks newer work"
	case health.MassChange:
		return "had many of its files deleted or rewritten"
	case health.Restoring:
		return "is only partly restored: its rollback or failback has not finished"
	case health.Displaced:
		return "is replicated, but " + p.DisplacedBy() + " has taken its place and has no copy"
	case health.Diverged:
		return "has changes that were never replicated to " + svc.Peers.NameOf(p.MainTask().Target) + ", which took over from it"
	case health.Split:
		return "was also promoted on " + svc.Place(p.Rivals[0]) + ", so two live versions exist; keep one and delete the other"
	case health.SourceOffline:
		return "cannot be read in pool " + p.PoolName
	case health.SourceDamaged:
		return "has files that verification could not read"
	case health.Undecided:
		return "was replaced by a subvolume that may also belong to another share of that name"
	case health.Deleted:
		if outer := p.MainTask().AbsorbedBy; outer != "" {
			return "is no longer a subvolume; the files now at its path belong to " + outer
		}
		if member := svc.Adviser.MovedTo(p); member != "" {
			return "has moved to " + member + " with its disk, but its old tasks still wait for it"
		}
		if svc.Adviser.IsLostWithDisk(p) {
			return "is missing together with its local snapshots, and has not been recovered"
		}
		return "was deleted, or replaced by a new share of the same name"
	case health.Orphaned:
		if p.Recovered {
			return "has been recovered, but nothing continues its copy on " + svc.Place(best.Copy) + " yet"
		}
		if advice.AwaitsRecovery(p) {
			return "has not been recovered from " + svc.Place(best.Copy)
		}
		if svc.Adviser.HasUnknownOwner(p) {
			return "has a copy on " + svc.Place(best.Copy) + ", but that appliance is not paired with this one"
		}
		if p.IntactCopies() > 1 {
			return "was lost with its appliance; the newest copy is on " + svc.Place(best.Copy)
		}
		return "was lost with its appliance; the only copy is on " + svc.Place(best.Copy)
	default:
		return "has no intact copy" + svc.refusalNote(p)
	}
}

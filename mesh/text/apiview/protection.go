package apiview

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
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

// PlaceName is like Place, for a sentence.
func (svc *Service) PlaceName(c inventory.Copy) phrase.Text {
	return phrase.PlaceFor(svc.Name(), svc.Place(c))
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
		return ConditionAt(Level(p.Severity), code, phrase.Of(subject), svc.Adviser.Next(p),
			"%s has an empty copy on %s, because the patterns leave out every file.", name, phrase.Place(source, t.TargetPool))
	}
	if problem, fix := svc.goalProblem(p); problem != "" {
		return ConditionAt(Level(p.Severity), code, phrase.Of(subject), hint.List{fix}, "%s: %s.", name, problem)
	}
	return ConditionAt(Level(p.Severity), code, phrase.Of(subject), svc.Adviser.Next(p), "%s %s.", name, svc.shareProblem(p))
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

func (svc *Service) shareProblem(p health.Protection) phrase.Text {
	best := p.BestCopy()
	switch p.Status {
	case health.Pending:
		return phrase.Sprintf("is waiting for %s to confirm its first copy", svc.Peers.NameOf(p.MainTask().Target))
	case health.Late:
		text := phrase.Sprintf("has no current copy: the newest is on %s", svc.PlaceName(best.Copy))
		if !best.AsOf.IsZero() {
			text += phrase.Sprintf(" and %s old", quantity.Duration(best.Age.Round(time.Second)))
		}
		if best.Offline {
			text += phrase.Sprintf(" (%s)", svc.lastSeen(best))
		}
		if best.LacksChange() {
			text += ", and a run has failed to copy the later changes"
		}
		return phrase.Sprintf("%s%s", text, svc.refusalNote(p))
	case health.Offline:
		lost := p.OfflineCopy()
		return phrase.Sprintf("has its copy on %s, which is %s", svc.PlaceName(lost.Copy), svc.lastSeen(lost))
	case health.Incomplete:
		if len(p.Omits) == 0 {
			return phrase.Sprintf("is only partly replicated: its copy on %s lacks the nested subvolumes %s",
				svc.PlaceName(best.Copy), btrfs.Some(best.Missing))
		}
		return phrase.Sprintf("is only partly replicated: no task copies the nested subvolumes %s", btrfs.Some(p.Omits))
	case health.Uncovered:
		return phrase.Sprintf("is replicated, but its copies lack the files at %s", shell.Plain(btrfs.Some(p.Uncovered)))
	case health.NewerWork:
		return "continues from a state that lacks newer work"
	case health.MassChange:
		return "had many of its files deleted or rewritten"
	case health.Restoring:
		return "is only partly restored: its rollback or failback has not finished"
	case health.Displaced:
		return phrase.Sprintf("is replicated, but %s has taken its place and has no copy", p.DisplacedBy())
	case health.Diverged:
		return phrase.Sprintf("has changes that were never replicated to %s, which took over from it",
			svc.Peers.NameOf(p.MainTask().Target))
	case health.Split:
		return phrase.Sprintf("was also promoted on %s, so two live versions exist; keep one and delete the other",
			svc.PlaceName(p.Rivals[0]))
	case health.SourceOffline:
		return phrase.Sprintf("cannot be read in pool %s", p.PoolName)
	case health.SourceDamaged:
		return "has files that verification could not read"
	case health.Undecided:
		return "was replaced by a subvolume that may also belong to another share of that name"
	case health.Deleted:
		if outer := p.MainTask().AbsorbedBy; outer != "" {
			return phrase.Sprintf("is no longer a subvolume; the files now at its path belong to %s", outer)
		}
		if member := svc.Adviser.MovedTo(p); member != "" {
			return phrase.Sprintf("has moved to %s with its disk, but its old tasks still wait for it", member)
		}
		if svc.Adviser.IsLostWithDisk(p) {
			return "is missing together with its local snapshots, and has not been recovered"
		}
		return "was deleted, or replaced by a new share of the same name"
	case health.Orphaned:
		if p.Recovered {
			return phrase.Sprintf("has been recovered, but nothing continues its copy on %s yet", svc.PlaceName(best.Copy))
		}
		if advice.AwaitsRecovery(p) {
			return phrase.Sprintf("has not been recovered from %s", svc.PlaceName(best.Copy))
		}
		if svc.Adviser.HasUnknownOwner(p) {
			return phrase.Sprintf("has a copy on %s, but that appliance is not paired with this one", svc.PlaceName(best.Copy))
		}
		if p.IntactCopies() > 1 {
			return phrase.Sprintf("was lost with its appliance; the newest copy is on %s", svc.PlaceName(best.Copy))
		}
		return phrase.Sprintf("was lost with its appliance; the only copy is on %s", svc.PlaceName(best.Copy))
	default:
		return phrase.Sprintf("has no intact copy%s", svc.refusalNote(p))
	}
}

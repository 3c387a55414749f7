package apiview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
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

// maxNamed limits the shares that the headline names.
const maxNamed = 10

// Verdict returns the headline for the assessed shares. It counts each part, as scripts expect.
func Verdict(assessed []health.Protection) control.Verdict {
	return verdictOn(health.Subvolumes(assessed))
}

func verdictOn(shares []health.Protection) control.Verdict {
	var names []string
	namesakes := map[string]int{}
	worst, problem := health.OK, "without an up-to-date copy"
	for _, p := range shares {
		if p.Severity == health.OK {
			continue
		}
		namesakes[p.Name]++
		names, worst = append(names, p.Name), max(worst, p.Severity)
		if p.Status != health.Pending && p.Status != health.NoCopy && p.Status != health.Late {
			problem = "at risk"
		}
	}
	total := quantity.Count(int64(len(shares)), "replicated share")
	switch {
	case len(shares) == 0:
		return control.Verdict{Level: control.Note, Text: "nothing is replicated yet"}
	case len(names) > 0:
		count := len(names)
		slices.Sort(names)
		names = slices.Compact(names)
		for i, name := range names {
			if n := namesakes[name]; n > 1 {
				names[i] = fmt.Sprintf("%s (%d of that name)", name, n)
			}
		}
		if len(names) > maxNamed {
			names = append(names[:maxNamed], "…")
		}
		return control.Verdict{Level: Level(worst), Text: fmt.Sprintf("%d of %s %s: %s", count, total, problem, strings.Join(names, ", "))}
	case slices.ContainsFunc(shares, isAway):
		return awayVerdict(shares)
	case len(shares) == 1:
		return control.Verdict{Text: "the replicated share is safe"}
	case len(shares) == 2:
		return control.Verdict{Text: "both replicated shares are safe"}
	default:
		return control.Verdict{Text: "all " + total + " are safe"}
	}
}

func isAway(p health.Protection) bool { return p.Status == health.Away }

// awayVerdict gives the age of the oldest copy that a share relies on.
func awayVerdict(shares []health.Protection) control.Verdict {
	away := seq.Filter(shares, isAway)
	var age time.Duration
	for _, p := range away {
		age = max(age, p.BestCopy().Age)
	}
	copied := " last copied " + quantity.Ago(age.Round(time.Second))
	text := "the replicated shares were" + copied
	switch {
	case len(away) == 1:
		text = "share " + away[0].Name + " was" + copied
	case len(away) < len(shares):
		text = quantity.Count(int64(len(away)), "share") + " were" + copied
	}
	if len(away) < len(shares) {
		text += "; the rest is safe"
	}
	return control.Verdict{Text: text, Away: true}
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
		one := control.Copy{
			Appliance: svc.Peers.NameOf(c.ID.Holder), Pool: c.PoolName, Replica: c.Address, State: string(c.State),
			Late: c.Lateness != health.OK, Offline: c.Offline, SeenAt: c.ObservedAt, VerifiedAt: c.VerifiedAt, OldestAt: c.OldestAt,
			Stopped: c.Stopped, Ignore: string(c.Ignored.Patterns), IgnoreCaches: c.Ignored.Caches, IgnoredUncopied: c.IgnoredUncopied,
			Unverified: c.Unverified,
		}
		if c.Away {
			one.Away = true
			one.Late = c.Overdue
		}
		if c.State == inventory.Intact && !c.IsWhole() {
			one.State = control.CopyIncomplete
		}
		if !c.AsOf.IsZero() {
			one.AgeSeconds = new(c.Age.Seconds())
		}
		shown.Copies = append(shown.Copies, one)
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

// offlineCopy returns the best of the copies that cannot be confirmed. A disk that is away as planned is not the problem.
func offlineCopy(p health.Protection) health.Copy {
	unplanned := slices.DeleteFunc(slices.Clone(p.Copies), func(c health.Copy) bool { return !c.Offline || c.Excused })
	if len(unplanned) > 0 {
		p.Copies = unplanned
	}
	return p.BestCopy()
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
		if best.Behind {
			text += ", and a run has failed to copy the later changes"
		}
		return text
	case health.Offline:
		lost := offlineCopy(p)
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
		return "has no intact copy"
	}
}

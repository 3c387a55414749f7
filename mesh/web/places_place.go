package web

import (
	"context"
	"net/http"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

// placePage is the data of the page of an appliance, a disk or a vault.
type placePage struct {
	placeRow
	Warnings   []control.Condition
	Copies     paged[placeCopy]
	Foreign    []string // the shares of another appliance in a vault, which a recovery restores
	Operations []control.Operation
	Omissions  []string
}

// Row returns the part that the list of places shows too.
func (p placePage) Row() placeRow { return p.placeRow }

// placeCopy is one share in a place.
type placeCopy struct {
	Share, URL, LastCopied string
	State                  standing
	Reason                 phrase.Text
}

// allPlaces returns the places with the status that they were derived from.
func (s *Server) allPlaces(ctx context.Context) ([]storagePlace, control.Status, error) {
	st, err := s.API.Status(ctx, control.StatusRequest{})
	if err != nil {
		return nil, st, err
	}
	vaults, err := s.API.Vaults(ctx, control.None{})
	if err != nil {
		return nil, st, err
	}
	st.Appliances = s.withOwnedRoots(st.Appliances)
	return placesIn(st, vaults), st, nil
}

// placeOf returns the place whose page a request names.
func (s *Server) placeOf(r *http.Request) (storagePlace, control.Status, error) {
	address := r.PathValue("place")
	if address == "" {
		v, err := s.vaultOf(r)
		if err != nil {
			return storagePlace{}, control.Status{}, err
		}
		address = s.API.Name() + ":" + v.Pool
	}
	all, st, err := s.allPlaces(r.Context())
	if err != nil {
		return storagePlace{}, st, err
	}
	i := slices.IndexFunc(all, func(p storagePlace) bool { return p.Address() == address })
	if i < 0 {
		return storagePlace{}, st, problem.Errorf(problem.CodePoolNotFound, "there is no place called %s.", shell.Plain(address)).
			Hint(hint.PoolList)
	}
	return all[i], st, nil
}

// withPlace adapts a form that acts on the place of a request.
func withPlace(
	build func(*Server, context.Context, storagePlace) (*form.Form, error),
) func(*Server, *http.Request) (*form.Form, error) {
	return func(s *Server, r *http.Request) (*form.Form, error) {
		p, _, err := s.placeOf(r)
		if err != nil {
			return nil, err
		}
		return build(s, r.Context(), p)
	}
}

func (s *Server) place(r *http.Request) (any, error) {
	p, st, err := s.placeOf(r)
	if err != nil {
		return nil, err
	}
	replicas, err := s.API.Replicas(r.Context(), control.Where{})
	if err != nil {
		return nil, err
	}
	measured, _ := s.API.RecentSpace(r.Context())
	l := s.locale()
	shown := placePage{
		placeRow: l.placeRowOf(p, st, peerLinksIn(st), splitByShare(st.Node.Appliance, measured)),
		Copies:   paginate(r, l.copiesIn(p, replicas), func(c placeCopy) string { return c.Share }),
	}
	if p.Vault == nil {
		shown.Warnings = warningsAbout(p, st)
		return shown, nil
	}
	shown.Warnings = p.Vault.Warnings
	subjects, err := s.subjects(r.Context())
	if err != nil {
		return nil, err
	}
	shown.Omissions = l.omissionsIn(p.pool, subjects)
	isHere := map[string]bool{}
	for _, of := range subjects {
		isHere[of.Share] = isHere[of.Share] || of.Replica == nil
	}
	shown.Foreign = seq.Filter(p.Vault.Shares, func(share string) bool { return !isHere[share] })
	shown.Operations = seq.Filter(s.API.Operations(), func(o control.Operation) bool { return o.Subject == p.pool && o.EndedAt.IsZero() })
	return shown, nil
}

// warningsAbout returns the causes whose subject is an appliance or a disk.
func warningsAbout(p storagePlace, st control.Status) (warnings []control.Condition) {
	for _, c := range st.Causes {
		isSubject := c.Subject == p.Address() || (p.Host.Self && p.Kind == diskPlace && c.Subject == p.pool)
		if isSubject && c.Level != control.Note {
			warnings = append(warnings, control.Condition{Text: c.Text, Hints: c.Hints})
		}
	}
	return warnings
}

// copiesIn lists the copies that this appliance sends to a place, and the other replicas in it if it is here.
func (l locale) copiesIn(p storagePlace, local []control.Replica) (copies []placeCopy) {
	local = seq.Filter(local, func(r control.Replica) bool { return p.has(l.Self, r.Pool) })
	for _, t := range p.Tasks {
		c := placeCopy{
			Share: t.Share, URL: taskURL(t.Name), LastCopied: l.AgoInSeconds(t.LagSeconds), State: taskStanding(t), Reason: phrase.Of(l.TaskNote(t)),
		}
		isItsCopy := func(r control.Replica) bool {
			return r.Source == l.Self && r.Pool == t.TargetPool && r.Share == t.Share
		}
		if i := slices.IndexFunc(local, isItsCopy); i >= 0 {
			c.URL = replicaURL(local[i].Address)
			local = slices.Delete(local, i, i+1)
		}
		copies = append(copies, c)
	}
	for _, r := range local {
		copies = append(copies, placeCopy{
			Share: r.Share, URL: replicaURL(r.Address), LastCopied: l.Ago(r.LastReceivedAt), State: replicaStanding(r), Reason: r.Reason,
		})
	}
	return copies
}

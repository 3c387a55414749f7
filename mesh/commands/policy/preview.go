package policy

import (
	"context"
	"slices"

	"btrmesh/certs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Preview validates many requests against one reading of the state. The cost of each does not depend on the
// number of other policies or on their shares. A Preview is not safe for concurrent use.
type Preview struct {
	svc      *Service
	policies map[string]state.Policy
	tasks    map[string][]state.Task // by policy
	peers    []state.Peer            // with implied trust
	observed *observation
	places   map[state.PolicyTarget]task.Layer
}

// Preview waits for a change in progress and reads the state.
func (svc *Service) Preview(ctx context.Context) (*Preview, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	p := &Preview{svc: svc, policies: map[string]state.Policy{}, tasks: map[string][]state.Task{}}
	svc.look(ctx, &r)
	p.observed = r.observed
	p.places = r.places
	for _, stored := range r.policies {
		p.policies[stored.Name] = stored
	}
	for _, t := range r.tasks {
		p.tasks[t.Policy] = append(p.tasks[t.Policy], t)
	}
	for id, trust := range svc.trust(r) {
		peer := r.peer(id)
		peer.Trust = trust
		p.peers = append(p.peers, peer)
	}
	return p, nil
}

// Has reports whether a policy exists.
func (p *Preview) Has(name string) bool {
	_, exists := p.policies[name]
	return exists
}

// Set is a dry run of Edit if the policy exists, and else of Add. It places no copies, so the result has
// neither Placed, Loss nor the state of the shares.
func (p *Preview) Set(ctx context.Context, req Request) (Change, error) {
	r := records{peers: slices.Clone(p.peers), observed: p.observed, places: p.places}
	req.IsAccounted = true
	stored, exists := p.policies[req.Name]
	if !exists {
		return p.svc.storeNew(ctx, &r, req, true)
	}
	r.policies = []state.Policy{stored}
	r.tasks = slices.Clone(p.tasks[req.Name])
	return p.svc.storeEdit(ctx, &r, req, true)
}

// Intent is what a document is about to change besides settings.
type Intent struct {
	Policies []Change
	Tasks    []state.Task // to add
	Trust    map[certs.ID]state.Trust
}

// WouldPlace returns the copies that the policies add once an intent has been carried out.
func (svc *Service) WouldPlace(ctx context.Context, intent Intent) ([]Placed, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	for _, c := range intent.Policies {
		r.policies = append(slices.DeleteFunc(r.policies, func(p state.Policy) bool { return p.Name == c.Name }), c.Policy)
		r.tasks = slices.DeleteFunc(r.tasks, func(t state.Task) bool { return slices.Contains(c.Archived, t.Name) })
	}
	r.tasks = append(r.tasks, intent.Tasks...)
	for id, trust := range intent.Trust {
		if err := svc.changePeer(&r, id, true, func(p *state.Peer) { p.Trust = trust }); err != nil {
			return nil, err
		}
	}
	return placed(svc.reconcile(ctx, r, true)), nil
}

package web

import (
	"context"
	"net/http"
	"slices"

	"btrmesh/internal/input"
	"btrmesh/mesh/control"
)

// addDisk copies all shares to a local pool that may be unplugged. If there are such disks already, it
// joins their policy, so that they take turns.
func (s *Server) addDisk(r *http.Request) (*form, error) {
	pools, err := withoutVaults(s.API.LocalPools(r.Context()))
	if err != nil {
		return nil, err
	}
	rotation, err := s.API.DiskRotation(r.Context())
	if err != nil {
		return nil, err
	}
	address := func(pool string) string { return s.API.Name() + ":" + pool }
	pools = slices.DeleteFunc(pools, func(p control.Pool) bool {
		return p.State != control.PoolOpen || slices.Contains(rotation.To, address(p.Name))
	})
	var pool string
	req := control.Protect{JoinRotation: true}
	f := &form{
		Title: "Add a USB disk", Button: "Add disk",
		Intro: []string{"Format the disk with btrfs, give it a label of its own, and mount it. btrmesh never formats or mounts disks."},
		Fields: []*field{{
			Name: "pool", Label: "Disk", Kind: selectField, Options: s.poolOptions("Choose…", pools), read: into(&pool, required),
			Help: "If it is missing, mount it and reload this page.", codes: []string{control.CodePoolNotFound},
		}},
	}
	if rotation.Name == "" {
		req.Set.AwaySeconds = new(int64)
		f.Fields = append(f.Fields, &field{
			Name: "away", Label: "It may be unplugged for", Value: "14 days", Default: "14 days", read: into(req.Set.AwaySeconds, input.SecondsOrOff),
			Help: "You get a warning after this time. Enter off for a disk that stays plugged in.",
		})
	} else {
		f.Intro = append(f.Intro, "It will take turns with "+someNames(rotation.To)+", under the policy "+rotation.Name+".")
	}
	add := func(ctx context.Context, dry control.Dry) (control.PolicyChange, error) {
		req.To = []string{address(pool)}
		req.Dry = dry
		protected, err := s.API.Protect(ctx, req)
		return protected.PolicyChange, err
	}
	f.preview = func(ctx context.Context) ([]control.Fact, error) {
		change, err := add(ctx, dryRun)
		return s.describePolicyChange(change), err
	}
	f.submit = func(ctx context.Context) (outcome, error) {
		change, err := add(ctx, control.Dry{})
		return outcome{Notice: "Added " + pool + " to the policy " + change.Policy.Name, next: "/places"}, err
	}
	return f, nil
}

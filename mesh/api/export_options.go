package api

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/bandwidth"
	"btrmesh/internal/parse"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/manifest"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/state/task"
)

// options lists the settings that export and apply have besides policies, places, tasks, grants and trust.
func (a *API) options() []manifest.Option {
	return slices.Concat(a.localOptions(), a.MoreOptions, a.memberOptions(), a.storageOptions(), a.watchOptions())
}

// newOption returns an option whose values have the type T.
func newOption[T any](
	kind manifest.Kind, key string, read func(key, text string) (T, error), format func(T) string,
	values func(context.Context) (map[string]T, error), set func(ctx context.Context, name string, value T, dry control.Dry) error,
) manifest.Option {
	return manifest.Option{
		Kind: kind, Key: key,
		Values: func(ctx context.Context) (map[string]string, error) {
			byName, err := values(ctx)
			texts := map[string]string{}
			for name, value := range byName {
				texts[name] = format(value)
			}
			return texts, err
		},
		Parse: func(key, text string) (string, error) {
			value, err := read(key, text)
			return format(value), err
		},
		Set: func(ctx context.Context, name, text string, dry bool) error {
			value, err := read(key, text)
			if err != nil {
				return err
			}
			return set(ctx, name, value, control.Dry{DryRun: dry})
		},
	}
}

// only returns the values of an option of this appliance.
func only[T any](value T) map[string]T { return map[string]T{"": value} }

// errorOf drops the answer of a route.
func errorOf[T any](_ T, err error) error { return err }

func readWord(_, text string) (string, error) { return parse.Normalize(text), nil }

func asIs(text string) string { return text }

func readSwitch(key, text string) (bool, error) {
	isOn, err := parse.Switch(text)
	if err != nil {
		return false, input.Invalid(key, text, "use on or off")
	}
	return isOn, nil
}

func switchText(isOn bool) string {
	if isOn {
		return "on"
	}
	return "off"
}

func (a *API) localOptions() []manifest.Option {
	const kind = manifest.OfThisAppliance
	return []manifest.Option{
		newOption(kind, "service", readSwitch, switchText, func(context.Context) (map[string]bool, error) {
			isOn, err := a.Store.ServiceOn()
			return only(isOn), err
		}, func(ctx context.Context, _ string, isOn bool, dry control.Dry) error {
			return errorOf(a.Service(ctx, control.SetService{On: isOn, Dry: dry}))
		}),
		newOption(kind, "site", readWord, asIs, func(context.Context) (map[string]string, error) {
			me, err := state.Read(a.Store, (*state.Tx).Appliance)
			return only(me.Site), err
		}, func(_ context.Context, _, site string, dry control.Dry) error {
			return a.svc.Roster.SetSite(site, dry.DryRun)
		}),
		newOption(kind, "gateway", readSwitch, switchText, func(context.Context) (map[string]bool, error) {
			return only(a.svc.Gateways.Settings().On), nil
		}, func(ctx context.Context, _ string, isOn bool, dry control.Dry) error {
			return errorOf(a.SwitchGateway(ctx, control.SwitchGateway{On: isOn, Dry: dry}))
		}),
		newOption(kind, "gateway-limit", input.Rate, input.RateText, func(context.Context) (map[string]int64, error) {
			return only(a.svc.Gateways.Settings().LimitBytes), nil
		}, func(ctx context.Context, _ string, rate int64, dry control.Dry) error {
			return errorOf(a.SwitchGateway(ctx, control.SwitchGateway{On: a.svc.Gateways.Settings().On, LimitBytesPerSecond: &rate, Dry: dry}))
		}),
	}
}

// ofMembers returns the function that reads a value of each other member.
func ofMembers[T any](a *API, value func(state.Peer) T) func(context.Context) (map[string]T, error) {
	return func(context.Context) (map[string]T, error) {
		return state.Read(a.Store, func(tx *state.Tx) (map[string]T, error) {
			values := map[string]T{}
			for _, m := range a.Peers.Others() {
				peer, _, err := tx.Peer(m.ID)
				if err != nil {
					return nil, err
				}
				values[m.ID.String()] = value(peer)
			}
			return values, nil
		})
	}
}

func (a *API) memberOptions() []manifest.Option {
	const kind = manifest.OfMember
	addresses := newOption(kind, "addresses", readAddresses, func(list []string) string { return strings.Join(list, "\n") },
		ofMembers(a, func(p state.Peer) []string { return slices.Sorted(slices.Values(p.SetByHand)) }), a.setAddresses)
	addresses.IsList = true
	return []manifest.Option{
		newOption(kind, "limit", input.Limit, input.LimitText, ofMembers(a, state.Peer.Limit),
			func(ctx context.Context, id string, limit bandwidth.Limit, dry control.Dry) error {
				return errorOf(a.SetLimit(ctx, control.SetLimit{
					Appliance: id, LimitBytesPerSecond: limit.BytesPerSecond, LimitHours: limit.Hours, Dry: dry,
				}))
			}),
		newOption(kind, "lanes", readWord, asIs, ofMembers(a, peers.LanesOf), func(ctx context.Context, id, lanes string, dry control.Dry) error {
			return errorOf(a.SetLanes(ctx, control.SetLanes{Appliance: id, Lanes: lanes, Dry: dry}))
		}),
		addresses,
	}
}

func readAddresses(key, text string) ([]string, error) {
	var addresses []string
	for given := range strings.FieldsSeq(text) {
		address, err := peers.FullAddress(given)
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, address)
	}
	if len(addresses) > peers.MostAddresses {
		return nil, problem.Usage("%s has at most %d entries.", key, peers.MostAddresses)
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), nil
}

// setAddresses replaces the addresses that the owner has given a member.
func (a *API) setAddresses(_ context.Context, id string, addresses []string, dry control.Dry) error {
	peer, err := a.otherPeer(id)
	if err != nil {
		return err
	}
	return a.svc.Roster.SetAddresses(peer, addresses, dry.DryRun)
}

// ofGuests returns the function that reads a value of each guest.
func (a *API) ofGuests(value func(state.Guest) int64) func(context.Context) (map[string]int64, error) {
	return func(context.Context) (map[string]int64, error) {
		guests, err := state.Read(a.Store, (*state.Tx).Guests)
		values := map[string]int64{}
		for _, g := range guests {
			values[g.Name] = value(g)
		}
		return values, err
	}
}

func (a *API) storageOptions() []manifest.Option {
	return []manifest.Option{
		newOption(manifest.OfVault, "limit", input.Limit, input.LimitText, func(context.Context) (map[string]bandwidth.Limit, error) {
			limits := map[string]bandwidth.Limit{}
			for _, v := range a.svc.Vaults.All() {
				limits[v.Name()] = v.State().Limit()
			}
			return limits, nil
		}, func(ctx context.Context, name string, limit bandwidth.Limit, dry control.Dry) error {
			return errorOf(a.LimitVault(ctx, control.LimitVault{
				Vault: name, LimitBytesPerSecond: limit.BytesPerSecond, LimitHours: limit.Hours, Dry: dry,
			}))
		}),
		newOption(manifest.OfGuest, "quota", input.SizeOrOff, input.SizeText, a.ofGuests(func(g state.Guest) int64 { return g.QuotaBytes }),
			func(ctx context.Context, name string, bytes int64, dry control.Dry) error {
				return errorOf(a.LimitGuest(ctx, control.LimitGuest{Guest: name, QuotaBytes: &bytes, Dry: dry}))
			}),
		newOption(manifest.OfGuest, "min-keep", input.SecondsOrOff, input.SecondsText,
			a.ofGuests(func(g state.Guest) int64 { return int64(g.MinKeep / time.Second) }),
			func(ctx context.Context, name string, seconds int64, dry control.Dry) error {
				return errorOf(a.LimitGuest(ctx, control.LimitGuest{Guest: name, MinKeepSeconds: &seconds, Dry: dry}))
			}),
	}
}

// watchOptions returns the options for reports and guards.
func (a *API) watchOptions() []manifest.Option {
	return []manifest.Option{
		newOption(manifest.OfChannel, "report", readWord, asIs, func(context.Context) (map[string]string, error) {
			channels, err := a.teller().Channels()
			reports := map[string]string{}
			for _, c := range channels {
				reports[c.Name] = cmp.Or(c.Report, control.ReportOff)
			}
			return reports, err
		}, func(ctx context.Context, name, report string, dry control.Dry) error {
			return errorOf(a.SetAlertReport(ctx, control.SetAlertReport{Name: name, Report: report, Dry: dry}))
		}),
		a.guardOption(manifest.OfShare, a.shareGuards),
		a.guardOption(manifest.OfReplica, a.replicaGuards),
	}
}

func (a *API) guardOption(kind manifest.Kind, values func(context.Context) (map[string]model.GuardSetting, error)) manifest.Option {
	read := func(_, text string) (model.GuardSetting, error) { return parseGuard(text) }
	o := newOption(kind, "guard", read, apiview.Guard, values,
		func(ctx context.Context, name string, guard model.GuardSetting, dry control.Dry) error {
			return errorOf(a.SetGuard(ctx, control.SetGuard{Replica: name, Guard: apiview.Guard(guard), Dry: dry}))
		})
	o.Omit = control.GuardDefault
	return o
}

// shareGuards returns the guards that the owner has set on the source, by POOL:SHARE.
func (a *API) shareGuards(context.Context) (map[string]model.GuardSetting, error) {
	table, err := state.Read(a.Store, shares.Read)
	guards := map[string]model.GuardSetting{}
	for _, t := range table.Tasks {
		if record := table.Of(t); t.Phase != task.Archived && lifecycle.KindOf(t).OfShare() && !record.Guard.WhileLocal {
			guards[t.PoolName+":"+t.Share] = shares.Guard(record)
		}
	}
	return guards, err
}

func (a *API) replicaGuards(ctx context.Context) (map[string]model.GuardSetting, error) {
	replicas, err := a.svc.Inventory.ListInPools(ctx)
	guards := map[string]model.GuardSetting{}
	for _, r := range replicas.Items {
		guards[r.Address] = r.Guard
	}
	return guards, err
}

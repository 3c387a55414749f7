package main

import (
	"context"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// samplePools returns the pools of the mesh, in which nas-c is unreachable.
func samplePools() []control.Pool {
	return []control.Pool{
		{
			Appliance: "nas-a", Self: true, Name: "tank", SizeBytes: size(7.3, tib), FreeBytes: size(3.9, tib),
			Profile: "raid1", Replicas: 1,
		},
		{Appliance: "nas-b", Name: "tank", SizeBytes: size(7.3, tib), FreeBytes: size(2.1, tib), Profile: "raid1", Replicas: 2},
		{
			Appliance: "nas-c", Name: "vault", SizeBytes: size(3.6, tib), FreeBytes: size(0.4, tib), Profile: "single",
			Replicas: 1, AsOf: before(192 * time.Second),
		},
	}
}

// meshStatus adds the reports of other appliances to st.
func meshStatus(ctx context.Context, st control.Status) control.Status {
	st.Pools = samplePools()
	st.MeshTasks = []control.MeshTask{
		{
			Appliance: "nas-b",
			Name:      "docs-nas-a", Share: "docs", Pool: "tank", Target: "nas-a", TargetPool: "tank",
			EverySeconds: 300, Enabled: true, LagSeconds: new(251.0),
			State: control.StateOK,
		},
		{
			Appliance: "nas-c", AsOf: before(192 * time.Second),
			Name: "mail-nas-b", Share: "mail", Pool: "vault", Target: "nas-b", TargetPool: "tank",
			EverySeconds: 3600, Enabled: true, LagSeconds: new(4000.0),
			State: control.StateLate, Reason: "nas-b is full",
		},
	}
	problem.NoteSilence(ctx, problem.Silence{Appliance: "nas-d", Reason: "offline"})
	problem.NoteSilence(ctx, problem.Silence{
		Appliance: "nas-c", Reason: "no answer within 2s",
		AsOf: before(192 * time.Second),
	})
	return st
}

// allShares returns the shares of the whole mesh.
func allShares(ctx context.Context) []control.Share {
	problem.NoteSilence(ctx, problem.Silence{
		Appliance: "nas-c", Reason: "no answer within 2s",
		AsOf: before(192 * time.Second),
	})
	return []control.Share{
		{
			Appliance: "nas-a", Self: true, Name: "photos", Pool: "tank", ReferencedBytes: size(64, gib), Snapshots: 3,
			WorstLagSeconds: new(13200.0), ReplicatesTo: []control.ShareTarget{{Appliance: "nas-b", State: control.StateOK}},
		},
		{Appliance: "nas-c", Name: "mail", Pool: "vault", ReferencedBytes: size(12, gib), AsOf: before(192 * time.Second)},
	}
}

func (f *fake) versions(ctx context.Context, _ control.None) ([]control.ApplianceVersion, error) {
	problem.NoteSilence(ctx, problem.Silence{Appliance: "nas-c", Reason: "offline", AsOf: before(192 * time.Minute)})
	return []control.ApplianceVersion{
		{Appliance: "nas-a", Self: true, State: control.Online, Version: "0.1.0", Protocol: 2, LeastProtocol: 1},
		{Appliance: "nas-b", State: control.Online, Version: "0.1.0", Protocol: 2, LeastProtocol: 2},
		{Appliance: "nas-c", State: control.Offline, Version: "0.0.9", Protocol: 1, AsOf: before(192 * time.Minute)},
		{Appliance: "nas-d", State: control.Offline, AsOf: before(192 * time.Minute)},
	}, nil
}

func (f *fake) ping(_ context.Context, r control.ApplianceRequest) (control.Ping, error) {
	if err := errorRow(r.Appliance); err != nil {
		return control.Ping{}, err
	}
	// This appliance answers every second ping.
	if r.Appliance == "flaky" && f.clock.Add(1)%2 == sampleTime.Unix()%2 {
		return control.Ping{}, errorRow("row-21")
	}
	return control.Ping{Appliance: "nas-b", ID: idB, Address: "192.168.1.11:7945", RTTSeconds: 0.0004}, nil
}

func (f *fake) throughput(_ context.Context, r control.ApplianceRequest) (control.Throughput, error) {
	if err := errorRow(r.Appliance); err != nil {
		return control.Throughput{}, err
	}
	return control.Throughput{
		Appliance: "nas-b", ID: idB, Use: "tcp", Reason: "tcp: as set for this appliance",
		Lanes: []control.LaneThroughput{
			{
				Kind: "quic", Bytes: 20 << 20, BytesPerSecond: 10 << 20, Seconds: 2, RTTSeconds: 0.0004, LossPercent: 0.9,
				Congestion: "reno",
			},
			{
				Kind: "tcp", Bytes: 62 << 20, BytesPerSecond: 31 << 20, Seconds: 2, RTTSeconds: 0.0004, LossPercent: 0,
				Congestion: "bbr",
			},
		},
	}, nil
}

func (f *fake) discover(_ context.Context, r control.DiscoverRequest) ([]control.Discovered, error) {
	switch r.TimeoutSeconds {
	case 1:
		return nil, nil
	case 30:
		return nil, errorRow("row-alone")
	}
	return []control.Discovered{
		{Name: "nas-b", ID: idB, Address: "192.168.1.11", Mesh: control.ThisMesh},
		{Name: "nas-x", ID: idD, Address: "192.168.1.77:7946", Mesh: control.AnotherMesh},
		{Name: "nas-y", ID: idC, Address: "192.168.1.78", Mesh: control.NoMesh},
	}, nil
}

func (f *fake) allHistory(ctx context.Context, r control.HistoryRequest) ([]control.Run, error) {
	if err := errorRow(r.Task); err != nil {
		return nil, err
	}
	list := []control.Run{
		vmProgress(),
		{
			Number: 31, Task: "docs-nas-a", Share: "docs", Pool: "tank",
			Snapshot: "20261123T093000Z", Started: at(9), Ended: at(9).Add(12 * time.Second), StreamBytes: 3 * mib,
			DataBytes: mib, MetaInBytes: 2048, Appliance: "nas-a", Self: true, Side: control.ReceiveSide, Peer: "nas-b",
			TookSeconds: new(12.0), Kind: "incremental", BytesPerSecond: new(float64(mib) / 4), Result: control.ResultOK,
		},
		{
			Number: 7, Task: "photos-nas-c", Share: "photos", Pool: "vault", Started: at(8),
			Appliance: "nas-a", Self: true, Side: control.SendSide, Peer: "nas-c", TookSeconds: new(5.0),
			Result: control.ResultFailed, Reason: "nas-c unreachable", MadeUpBy: 8,
		},
	}
	if r.All {
		problem.NoteSilence(ctx, problem.Silence{Appliance: "nas-c", Reason: "offline"})
		list = append(list, control.Run{
			Number: 31, Task: "docs-nas-a", Share: "docs",
			Pool: "tank", Started: at(9), StreamBytes: 3 * mib, DataBytes: mib, MetaOutBytes: 2048, Appliance: "nas-b",
			Side: control.SendSide, Peer: "nas-a", TookSeconds: new(12.0), Kind: "incremental", Result: control.ResultOK,
		})
	}
	return filterHistory(list, r), nil
}

// filterHistory applies the filters of the request.
func filterHistory(list []control.Run, r control.HistoryRequest) []control.Run {
	var kept []control.Run
	for _, run := range list {
		other := r.Send && run.Side != control.SendSide || r.Receive && run.Side != control.ReceiveSide
		if other || r.Failed && run.Result != control.ResultFailed || !strings.HasPrefix(run.Task, r.Task) ||
			int64(len(kept)) >= r.Limit {
			continue
		}
		kept = append(kept, run)
	}
	return kept
}

func (f *fake) events(_ context.Context, r control.EventsRequest, send func(control.Event) error) error {
	at := time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)
	list := []control.Event{
		{}, // keep-alive
		{
			ID: 1, Type: "run.started", Time: at, Appliance: "nas-a",
			Text: "run begins, task vm-nas-b, run 412, kind incremental", Fields: map[string]string{"task": "vm-nas-b"},
		},
		{
			ID: 2, Type: "appliance.offline", Time: at.Add(2 * time.Second), Appliance: "nas-a",
			Text: "appliance offline, peer nas-c", Fields: map[string]string{"peer": "nas-c"},
		},
	}
	for _, one := range list {
		if r.Types != "" && one.Type != r.Types {
			continue
		}
		if err := send(one); err != nil {
			return err
		}
	}
	return nil
}

func (f *fake) doctor(_ context.Context, r control.DoctorRequest) ([]control.Check, error) {
	all := []control.Check{
		{Name: "kernel", Result: control.CheckOK},
		{
			Name: "udp-buffers", Result: control.CheckWarn,
			Text:  "net.core.rmem_max is 212992, below 7340032: slow above 1 Gbit/s.",
			Fixes: hint.Texts("btrmesh generate sysctl | sudo tee /etc/sysctl.d/60-btrmesh.conf && sudo sysctl --system"),
		},
	}
	if r.Appliance != "" {
		all = append(all, control.Check{
			Name: "reach", Result: control.CheckFail,
			Text: phrase.Sprintf("%s did not answer at 192.168.1.11:7945 (timeout 5s).", r.Appliance),
		},
			control.Check{Appliance: r.Appliance, Name: "all", Result: control.CheckSkip, Text: "it could not be asked."})
	}
	return all, nil
}

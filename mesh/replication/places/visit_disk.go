package places

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/fail"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
)

// VisitDisk returns a Visit for some replicas on an open btrfs disk, as if their source had passed them to this appliance.
func (svc *Service) VisitDisk(disk *pools.Pool, replicas []inventory.Replica) *Visit {
	visit := &Visit{Name: disk.Name, svc: svc, pool: disk, replicas: slices.Clone(replicas)}
	for i, r := range replicas {
		if len(visit.Setup.Tasks) == 0 {
			visit.Setup = svc.InheritedSetup(disk, senderOf(r))
		}
		visit.Owner = r.SourceName
		visit.replicas[i].ID.Source = svc.Me
		visit.replicas[i].Source = svc.Me.String()
	}
	return visit
}

var errReceiverDone = errors.New("the receiver has ended")

// copyFromDisk is Fetch for a disk that no task can send from. It always sends the whole snapshot.
func copyFromDisk(ctx context.Context, disk *pools.Pool, r inventory.Replica, order Order, use func(receive.Received) error) error {
	i := slices.IndexFunc(r.Entries, func(e catalog.Entry) bool { return e.Origin == order.Origin && e.IsIntact() })
	if i < 0 {
		return errors.Join(fail.SnapshotNotFound(order.Replica.Task.Name, order.Name, nil), ErrNoSnapshot)
	}
	stored, err := disk.Subvolume(r.Entries[i].Local)
	if err != nil {
		return fmt.Errorf("find snapshot %s in %s: %w", order.Name, disk.Path, err)
	}
	plan, err := disk.Plan(ctx, btrfs.SendRequest{Snapshot: stored.UUID, Version: 2, Compressed: true, Nested: true})
	if err != nil {
		return fmt.Errorf("read snapshot %s from %s: %w", order.Name, disk.Path, err)
	}
	defer plan.Close() //nolint:errcheck // only read
	spec := temporarySpec(r.Entries[i].Received, order)
	spec.Source = inventory.VisitSource + disk.UUID.String()
	spec.SourceName = "disk"
	spec.CTransID = stored.CTransID // a stream has that of the subvolume that it is read from
	spec.NoCheckpoints = true

	reader, writer := io.Pipe()
	var sending errgroup.Group
	sending.Go(func() error {
		_, err := plan.WriteTo(ctx, writer)
		writer.CloseWithError(err)
		return err
	})
	got, err := order.Into.Receive(ctx, spec, reader)
	reader.CloseWithError(errReceiverDone)
	if sendErr := sending.Wait(); errors.Is(sendErr, syscall.EIO) {
		return errors.Join(sendErr, ErrUnreadable)
	}
	if err != nil && !errors.Is(err, receive.ErrExists) {
		return fmt.Errorf("copy snapshot %s from %s: %w", order.Name, disk.Path, err)
	}
	temporary, _, err := order.Into.Find(ctx, spec.Source, spec.Share)
	if err != nil {
		return err
	}
	return useOnce(ctx, order.Into, temporary, got, use)
}

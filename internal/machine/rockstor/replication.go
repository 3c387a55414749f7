package rockstor

import "regexp"

// Rockstor's own replication receives SHARE as .snapshots/ID_SHARE/SHARE_TASK_replication_RUN. ID is the sender's
// product UUID, or else its host ID and a random UUID. The share ID_SHARE starts empty. From the fourth run on, each
// run deletes it and moves the oldest snapshot into its place.
var (
	replicaShare        = regexp.MustCompile(`^(?:[[:xdigit:]]{8}-){1,2}(?:[[:xdigit:]]{4}-){3}[[:xdigit:]]{12}_.`)
	replicationSnapshot = regexp.MustCompile(`._\d+_replication_\d+$`)
)

// IsReplicaName reports whether a share is named like one that Rockstor's replication receives into.
func IsReplicaName(share string) bool { return replicaShare.MatchString(share) }

// IsReplicationSnapshot reports whether a name or path ends like that of a snapshot of Rockstor's replication.
func IsReplicationSnapshot(name string) bool { return replicationSnapshot.MatchString(name) }

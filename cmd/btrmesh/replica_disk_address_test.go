package main

import (
	"testing"

	"btrmesh/btrfs/receive"
	"btrmesh/files/browse"
)

func TestFindNamed_AddressStaysWithItsReplica(t *testing.T) {
	backup := &browse.Backup{}
	for key, name := range map[string]string{"docs": "papers", "tank:docs": "docs", "a": "b", "b": "a"} {
		backup.Replicas = append(backup.Replicas, receive.Replica{Share: key, SourceName: "nas-a"})
		backup.Claims = append(backup.Claims, browse.NameClaim{Key: key, Name: name})
	}
	for given, want := range map[string]string{
		"docs@nas-a": "docs", "papers@nas-a": "docs", "papers": "docs", "docs": "tank:docs", "tank:docs@nas-a": "tank:docs",
		"a@nas-a": "a", "a": "b",
	} {
		if got, err := findNamed(namedReplicas(backup), given); err != nil || got.Share != want {
			t.Errorf("%s selects %q, %v; want %q", given, got.Share, err, want)
		}
	}
}

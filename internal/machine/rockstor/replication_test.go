package rockstor

import "testing"

func TestIsReplicaName(t *testing.T) {
	for name, want := range map[string]bool{
		"6f1c2a9e-41d7-4b0a-9c55-0e8d3b7a1f24_photos":          true,
		"6F1C2A9E-41D7-4B0A-9C55-0E8D3B7A1F24_my_photos":       true,
		"007f0100-6f1c2a9e-41d7-4b0a-9c55-0e8d3b7a1f24_photos": true,
		"6f1c2a9e-41d7-4b0a-9c55-0e8d3b7a1f24":                 false,
		"vm-6f1c2a9e-41d7-4b0a-9c55-0e8d3b7a1f24_disk":         false,
		"2026-01-01_photos":                                    false,
	} {
		if got := IsReplicaName(name); got != want {
			t.Errorf("IsReplicaName(%q) = %t, want %t", name, got, want)
		}
	}
}

package control

// GivenUp lists the effects of giving up a disk, a vault or an appliance that will not return. No snapshot is deleted.
type GivenUp struct {
	Archived        []string `json:"archived,omitempty"`         // the names of the tasks
	EditedPolicies  []string `json:"edited_policies,omitempty"`  // they continue with their other places
	RemovedPolicies []string `json:"removed_policies,omitempty"` // they had no other place
	Denied          []string `json:"denied,omitempty"`           // the appliances whose grants end
	Uncopied        []string `json:"uncopied,omitempty"`         // the shares that lose their last enabled task with a target
}

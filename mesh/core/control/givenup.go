package control

// GivenUp lists the effects of removing a disk, a vault or an appliance. No snapshot is deleted.
type GivenUp struct {
	Archived        []string `json:"archived,omitempty"`         // the names of the tasks
	EditedPolicies  []string `json:"edited_policies,omitempty"`  // they continue with their other places
	RemovedPolicies []string `json:"removed_policies,omitempty"` // they had no other place
	Denied          []string `json:"denied,omitempty"`           // the appliances whose grants end
	Uncopied        []string `json:"uncopied,omitempty"`         // the shares that lose their last enabled task with a target

	Placed []Placement `json:"placed,omitempty"` // by the policies that choose their places, instead of the copies that end
	// OtherSources names the members that also send copies there. Each ends its own tasks.
	OtherSources []string `json:"other_sources,omitempty"`
}

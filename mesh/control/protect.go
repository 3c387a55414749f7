package control

// Protect creates or extends a policy. Without Names and Shares it selects all shares. A new policy keeps one
// copy every 5 minutes unless the request says otherwise, and an existing one keeps every setting that is omitted.
// Name is optional: the daemon chooses a policy whose targets stay the same.
type Protect struct {
	SetPolicy
	Names []string `json:"names,omitempty"` // existing shares, by name or path
	// JoinRotation adds To to the targets of the enabled policy that rotates local disks, if there is one. It
	// cannot be used with a selection of shares or a Name.
	JoinRotation bool `json:"join_rotation,omitempty"`
}

// Protected is the response to Protect.
type Protected struct {
	PolicyChange
	Created bool `json:"created,omitempty"` // the policy is new
	// OtherTasks lists the tasks that supply copies but keep their own settings, because the policy does not own them.
	OtherTasks []string `json:"other_tasks,omitempty"`
	// UnconfirmedVaults lists the targets that do not count until their keys have been entered.
	UnconfirmedVaults []string `json:"unconfirmed_vaults,omitempty"`
}

// Package member tracks, admits and removes the members of a mesh.
//
// All members hold the same signed records: the creation of the mesh, admissions, removals and
// each appliance's description. Package certs defines the records and derives the membership from
// them. A [Registry] stores them, signs this appliance's records and distributes them. Other
// packages read its [Snapshot].
//
// To add an appliance, a member calls [Registry.NewInvite] and the new appliance calls
// [Registry.Join]. Any member may call [Registry.Remove]; [Registry.Keep] overrides a removal
// locally. The caller is notified of each [Change] and is responsible for updating tasks, runs and
// connections.
package member

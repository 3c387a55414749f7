// Package mesh assembles an appliance and owns the lifetimes of its parts.
// Imports point from the top of this list to the bottom:
//
//	web, api     resolve names, and answer with pages or JSON
//	text         renders sentences from values
//	commands     carries out what an owner asks for
//	replication  runs, the guard and places
//	facts        records, settings, health and the next step
//	alert        channels and delivery
//	cluster      members, peers, gossip and discovery
//	core         pools, plans, events, operations and the types of the API
package mesh

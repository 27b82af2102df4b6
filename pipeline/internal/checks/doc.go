// Package checks is the folder of the packages that find out what a spec would do, before it does. They
// read the cluster, write nothing, and report findings (internal/finding).
//
// preflight has the checks of every start. review adds those of aggrun plan: what a change does, and how
// recent records would fare. cost words what becomes of open windows, for plan and for the log.
// survey proposes a spec for aggrun init, and schemafiles reads a folder of schemas.
// cost words what a start does to open windows, for both aggrun plan and the log.
package checks

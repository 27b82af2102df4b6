// Package command holds the logic of the commands, with one package for each: vet, plan, initspec (`aggrun init`), eval,
// spectest (`aggrun test`), audit, explain, reset and acls. Only reset deletes anything. Package published finds the stored
// results for audit and explain. The flags and the output of a command are in cmd/aggrun.
package command
